package io.skep.provision.apply;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.DryRunQuery;
import io.skep.apitypes.None;
import io.skep.apitypes.PutResult;
import io.skep.apitypes.RouteCall;
import io.skep.apitypes.follow.FollowRoutes;
import io.skep.apitypes.follow.FollowedStackDetails;
import io.skep.apitypes.notification.ChannelSummary;
import io.skep.apitypes.notification.NotificationRoutes;
import io.skep.apitypes.registry.RegistryChange;
import io.skep.apitypes.registry.RegistryOverview;
import io.skep.apitypes.registry.RegistryRoutes;
import io.skep.apitypes.update.ImageUpdateRoutes;
import io.skep.http.ApiClient;
import io.skep.http.ApiStatusException;
import io.skep.provision.inventory.ApiSettings;
import io.skep.provision.inventory.AutomationSections;
import io.skep.provision.plan.ClusterPlan;
import io.skep.provision.plan.ClusterPlan.ClusterStep;
import io.skep.provision.plan.HostPlan;
import java.io.IOException;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Plans and applies {@link AutomationSections}. The API never returns credentials, so a manager compares each entry in
 * a dry run.
 */
public final class AutomationSetup {

    private static final int REGISTRY_PORT = 5000;

    private record Change(String description, RouteCall<?, ?, ?> request) {}

    private final @Nullable ApiClient api;
    private final boolean prune;
    private final List<Change> changes = new ArrayList<>();
    private final List<String> problems = new ArrayList<>();
    private final List<String> warnings = new ArrayList<>();

    /** @param api null if there is no cluster yet */
    private AutomationSetup(@Nullable ApiClient api, boolean prune) {
        this.api = api;
        this.prune = prune;
    }

    /**
     * Adds the differences to a plan.
     *
     * @param manager null if no manager has a leader
     */
    public static ClusterPlan extend(
            ClusterPlan plan, AutomationSections wanted, @Nullable ApiClient manager, boolean prune)
            throws IOException {
        if (wanted.equals(new AutomationSections(null, null, null, null))
                || (manager == null
                        && plan.hosts().stream().anyMatch(host -> host.facts().isMember()))) {
            return plan;
        }
        AutomationSetup setup = new AutomationSetup(manager, prune);
        setup.problems.addAll(plan.problems());
        setup.warnings.addAll(plan.warnings());
        setup.compare(wanted);
        if (Boolean.TRUE.equals(wanted.registry())) {
            setup.checkRegistryPort(plan.hosts());
        }
        Map<ClusterStep, String> steps = new EnumMap<>(ClusterStep.class);
        steps.putAll(plan.steps());
        if (!setup.changes.isEmpty()) {
            steps.put(
                    ClusterStep.AUTOMATION,
                    setup.changes.stream().map(Change::description).collect(Collectors.joining("\n")));
        }
        return new ClusterPlan(
                plan.hosts(),
                plan.failed(),
                setup.problems,
                setup.warnings,
                steps,
                plan.removals(),
                plan.addressPool(),
                plan.contexts());
    }

    public static void apply(AutomationSections wanted, ApiClient manager, boolean prune, ProvisionProgress progress)
            throws IOException {
        AutomationSetup setup = new AutomationSetup(manager, prune);
        setup.compare(wanted);
        if (!setup.problems.isEmpty()) {
            throw new IOException(String.join("; ", setup.problems));
        }
        for (Change change : setup.changes) {
            try {
                manager.call(change.request());
            } catch (ApiStatusException e) {
                throw new IOException("failed to " + change.description() + ": " + e.getMessage(), e);
            }
        }
        if (wanted.followsStacks()) {
            progress.note("The cluster deploys its stacks in the background; see \"skep stack following\".");
        }
    }

    /** Stacks come last, so that their first deployment finds the registry, and can report a failure. */
    private void compare(AutomationSections wanted) throws IOException {
        if (wanted.registry() != null) {
            compareRegistry(wanted.registry());
        }
        if (wanted.notifications() != null) {
            compareAll(
                    names(NotificationRoutes.LIST, ChannelSummary::name),
                    NotificationRoutes.PUT,
                    NotificationRoutes.REMOVE,
                    "the notification channel ",
                    wanted.notifications());
        }
        if (wanted.updates() != null) {
            compareOne(ImageUpdateRoutes.SET_DEFAULTS.at(), "the defaults of image updates", wanted.updates());
        }
        if (wanted.stacks() != null) {
            compareAll(
                    names(FollowRoutes.LIST, FollowedStackDetails::name),
                    FollowRoutes.FOLLOW,
                    FollowRoutes.UNFOLLOW,
                    "the git source of stack ",
                    wanted.stacks());
        }
    }

    private void compareRegistry(boolean enabled) throws IOException {
        RegistryOverview current = registry();
        if ((current != null && current.enabled()) != enabled) {
            changes.add(new Change(
                    (enabled ? "start" : "stop") + " the cluster registry",
                    RegistryRoutes.CHANGE
                            .at()
                            .withBody(new RegistryChange(enabled, port(current), null, null, false, null))));
        }
    }

    private @Nullable RegistryOverview registry() throws IOException {
        return api == null ? null : api.find(RegistryRoutes.STATUS.at());
    }

    private static int port(@Nullable RegistryOverview registry) {
        return registry == null || registry.port() == 0 ? REGISTRY_PORT : registry.port();
    }

    private void checkRegistryPort(List<HostPlan> hosts) throws IOException {
        String port = port(registry()) + "/tcp";
        hosts.stream()
                .filter(host -> host.host().runsSkep())
                .flatMap(host -> host.portInUse("127.0.0.1", port).stream())
                .forEach(conflict -> warnings.add(conflict + ", so that host cannot use the cluster registry; stop that"
                        + " program, or choose another port with skep registry up --port PORT"));
    }

    private <T> List<String> names(ApiRoute<None, None, List<T>> list, Function<T, String> name) throws IOException {
        return api == null ? List.of() : api.call(list.at()).stream().map(name).toList();
    }

    private <B> void compareAll(
            List<String> existing,
            ApiRoute<DryRunQuery, B, PutResult> put,
            ApiRoute<None, None, None> remove,
            String noun,
            Map<String, ApiSettings<B>> wanted)
            throws IOException {
        for (String name : existing) {
            if (wanted.containsKey(name)) {
                continue;
            }
            if (prune) {
                changes.add(new Change("remove " + noun + name, remove.at(name)));
            } else {
                warnings.add(noun + name + " is not in the file; add it, or remove it with skep cluster apply --prune");
            }
        }
        for (Map.Entry<String, ApiSettings<B>> entry : wanted.entrySet()) {
            compareOne(put.at(entry.getKey()), noun + entry.getKey(), entry.getValue());
        }
    }

    private <B> void compareOne(RouteCall<DryRunQuery, B, PutResult> put, String subject, ApiSettings<B> settings)
            throws IOException {
        RouteCall<DryRunQuery, B, PutResult> request = put.withBody(settings.request());
        try {
            PutResult.Change change = api == null
                    ? PutResult.Change.CREATED
                    : api.call(request.withQuery(new DryRunQuery(true))).change();
            if (change != PutResult.Change.UNCHANGED) {
                changes.add(new Change((change == PutResult.Change.CREATED ? "add " : "change ") + subject, request));
            }
        } catch (ApiStatusException e) {
            problems.add(settings.position() + ": the cluster rejects " + subject + ": " + e.getMessage());
        }
    }
}
