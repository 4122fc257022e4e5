package io.skep.control.network.exposure;

import io.skep.apitypes.stack.ExposureChange;
import io.skep.common.label.SkepLabel;
import io.skep.common.network.Subnet;
import io.skep.control.model.BoundPorts;
import io.skep.control.model.CommandException;
import io.skep.control.network.exposure.Entrance.Owner;
import io.skep.control.network.proxy.ProxyResolver;
import io.skep.control.network.proxy.RouteTable;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.ProxySettings;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The effect of a change on the {@link Exposure}. A service that is down, or a proxy that is off, is compared as it
 * will be once it runs again, because nothing would remember the restriction by then.
 */
public final class ExposureDiff {
    private static final int LINES_MAX = 20;
    private static final int LINE_LENGTH_MAX = 1000;

    private final ProxySettings oldSettings;
    private final ProxySettings newSettings;
    private final Set<String> changed = new TreeSet<>();
    private final Exposure before;
    private final Exposure after;
    private final List<Widening> ofSuccessors = new ArrayList<>();

    /** Compares two states, in time that grows with the number of all services. */
    public static ExposureDiff between(ClusterState before, ClusterState after) {
        Set<String> names = Stream.of(before, after)
                .flatMap(state -> state.services().values().stream())
                .map(DisplayFormat::serviceName)
                .collect(Collectors.toSet());
        return new ExposureDiff(after, before, names, before.services()::byName, after.services()::byName);
    }

    /** Compares two versions of some services. The state supplies the networks, the settings and the other routes. */
    public static ExposureDiff ofServices(
            ClusterState state,
            Collection<String> names,
            Function<String, @Nullable Service> before,
            Function<String, @Nullable Service> after) {
        return new ExposureDiff(state, state, names, before, after);
    }

    /** Returns false if no change from or to such a spec can widen access. */
    public static boolean concerns(ClusterState state, ServiceSpec spec) {
        return isRestrictable(spec) || Successions.concern(state, spec);
    }

    static boolean isRestrictable(ServiceSpec spec) {
        return spec.getAnnotations().containsLabels(SkepLabel.PROXY_HOST.key())
                || !BoundPorts.of(spec.getTask()).isEmpty();
    }

    private ExposureDiff(
            ClusterState state,
            ClusterState oldState,
            Collection<String> names,
            Function<String, @Nullable Service> oldVersions,
            Function<String, @Nullable Service> newVersions) {
        this.oldSettings = RouteTable.settings(oldState);
        this.newSettings = RouteTable.settings(state);
        List<Service> old = new ArrayList<>();
        List<Service> next = new ArrayList<>();
        for (String name : new TreeSet<>(names)) {
            Service was = oldVersions.apply(name);
            Service now = newVersions.apply(name);
            if (!Objects.equals(was, now)) {
                changed.add(name);
                boolean wakes = was != null
                        && now != null
                        && was.getDown()
                        && !was.getSpec().equals(now.getSpec());
                Stream.ofNullable(was).forEach(service -> old.add(comparable(state, service, wakes)));
                Stream.ofNullable(now).forEach(service -> next.add(comparable(state, service, wakes)));
            }
        }
        List<ServiceSpec> removed = old.stream()
                .filter(service -> newVersions.apply(DisplayFormat.serviceName(service)) == null)
                .map(Service::getSpec)
                .filter(ExposureDiff::isRestrictable)
                .toList();
        for (Service service : next) {
            ofSuccessors.addAll(
                    Successions.of(oldState, removed, oldVersions.apply(DisplayFormat.serviceName(service)), service));
        }
        // Only nodes with names matter, and a deployment must not take longer with each project.
        List<Node> oldNodes = withNames(oldState, state);
        List<Node> newNodes = withNames(state, oldState);
        if (!oldSettings.equals(newSettings)
                || !oldNodes.equals(newNodes)
                || Stream.concat(old.stream(), next.stream())
                        .anyMatch(service -> service.getSpec().hasProxy())) {
            for (Service other : state.services().values()) {
                if (other.getSpec().hasProxy() && !changed.contains(DisplayFormat.serviceName(other))) {
                    old.add(other);
                    next.add(other);
                }
            }
        }
        before = new Exposure(state, asIfOn(oldSettings), old, oldNodes);
        after = new Exposure(state, asIfOn(newSettings), next, newNodes);
    }

    private static List<Node> withNames(ClusterState state, ClusterState other) {
        return state.nodes().values().stream()
                .filter(node -> Stream.concat(
                                Stream.of(node), Stream.ofNullable(other.nodes().get(node.getId())))
                        .anyMatch(each -> each.getProjectNames().getClaimsCount() > 0))
                .toList();
    }

    /** Returns the settings of a proxy that runs if it has ever been started. */
    static ProxySettings asIfOn(ProxySettings settings) {
        return settings.toBuilder().setEnabled(settings.getHttpsPort() != 0).build();
    }

    /** The endpoint is left out, because the allocator has yet to see the new spec. */
    private static Service comparable(ClusterState state, Service service, boolean wakes) {
        Service.Builder result = service.toBuilder().clearEndpoint().setDown(service.getDown() && !wakes);
        if (!RouteTable.settings(state).getEnabled() && ProxyResolver.isInactive(service.getSpec())) {
            try {
                result.setSpec(ProxyResolver.withRoutes(state, service.getSpec()));
            } catch (CommandException _) {
                // Invalid labels never become a route.
            }
        }
        return result.build();
    }

    /** Returns the entrances of the changed services that differ. */
    public List<ExposureChange> changes() {
        return changed.stream()
                .flatMap(name -> changesOf(Owner.service(name)).stream())
                .toList();
    }

    public List<ExposureChange> changesOf(Owner owner) {
        Map<String, String> old = audiences(before, owner);
        Map<String, String> next = audiences(after, owner);
        return Stream.concat(old.keySet().stream(), next.keySet().stream())
                .distinct()
                .sorted()
                .map(address -> new ExposureChange(
                        owner.name(), address, old.getOrDefault(address, ""), next.getOrDefault(address, "")))
                .filter(change -> !change.before().equals(change.after()))
                .toList();
    }

    private static Map<String, String> audiences(Exposure exposure, Owner owner) {
        Map<String, String> audiences = new TreeMap<>();
        exposure.entrancesOf(owner)
                .forEach(entrance ->
                        audiences.put(entrance.address(), entrance.audience().text()));
        return audiences;
    }

    /** Returns the changes as a bounded number of lines. */
    public List<String> summary() {
        return bounded(changes().stream()
                .map(change -> change.address() + " of " + change.service() + ": "
                        + (change.before().isEmpty() ? "closed" : change.before()) + " -> "
                        + (change.after().isEmpty() ? "closed" : change.after())));
    }

    /** Returns a bounded number of lines about the restrictions that the change weakens. */
    public List<String> warnings() {
        return bounded(Stream.of(
                        newPublicLogin(),
                        newLanSubnets(),
                        withSuccessors().stream().map(Widening::text))
                .flatMap(lines -> lines));
    }

    private List<Widening> withSuccessors() {
        return Widening.distinct(
                Stream.concat(widenings().stream(), ofSuccessors.stream()).toList());
    }

    List<Widening> widenings() {
        return Widening.between(before, after);
    }

    Exposure after() {
        return after;
    }

    private Stream<String> newPublicLogin() {
        boolean wasPrivate = !oldSettings.getDashboardHost().isEmpty()
                && !oldSettings.getDashboardPublic()
                && !oldSettings.getLoginPublic();
        return wasPrivate && newSettings.getLoginPublic() && !newSettings.getDashboardPublic()
                ? Stream.of("the login page of " + newSettings.getDashboardHost()
                        + " opens to the internet; it was restricted to the LAN")
                : Stream.empty();
    }

    private Stream<String> newLanSubnets() {
        List<Subnet> known =
                oldSettings.getLanSubnetsList().stream().map(Subnet::parse).toList();
        String added = newSettings.getLanSubnetsList().stream()
                .map(Subnet::parse)
                .filter(subnet ->
                        !DirectEntrances.isPrivate(subnet) && known.stream().noneMatch(old -> old.contains(subnet)))
                .map(Subnet::toString)
                .collect(Collectors.joining(", "));
        return before.entrances().stream()
                .filter(entrance -> !added.isEmpty()
                        && entrance.isRoute()
                        && !entrance.audience().lan().equals(entrance.audience().internet()))
                .map(entrance -> entrance.address() + " opens to "
                        + entrance.audience().lan().text() + " in " + added + "; it was restricted to "
                        + entrance.audience().text());
    }

    static List<String> bounded(Stream<String> lines) {
        List<String> all = lines.toList();
        return Stream.concat(
                        all.stream()
                                .limit(LINES_MAX)
                                .map(line -> line.length() > LINE_LENGTH_MAX
                                        ? line.substring(0, LINE_LENGTH_MAX) + "..."
                                        : line),
                        all.size() > LINES_MAX
                                ? Stream.of("and " + (all.size() - LINES_MAX) + " more addresses")
                                : Stream.empty())
                .toList();
    }
}
