package io.skep.control.deployment.update;

import io.skep.control.data.mount.MountData;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.model.Lookups;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.control.service.dependency.DependencyStartup;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Mount;
import io.skep.wire.Network;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.Phase;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Names the data that undoing a safe update restores, and the data that the new version may have changed for good. */
final class RestoreScope {
    private static final int NAMED_MAX = 8;

    private RestoreScope() {}

    /** Records what the version that is about to be undone could write to, apart from the copied volumes. */
    static void record(ClusterState state, StackUpdate.Builder update) {
        if (update.getRequest().getPlain()) {
            return;
        }
        List<Service> services = StackUpdates.services(state, update.getStack());
        List<String> paths = new ArrayList<>();
        for (Service service : services) {
            Set<NamedMount> named = WritableData.mounts(state, service);
            writable(state, service)
                    .filter(mount -> named.stream()
                            .noneMatch(each -> each.mount().equals(mount)
                                    && update.getVolumesList().contains(each.name())))
                    .forEach(mount ->
                            paths.add(mount.getTarget() + " of service " + DisplayFormat.serviceName(service)));
        }
        update.clearUnrestoredPaths().clearNeighbourIds();
        paths.stream().limit(NAMED_MAX + 1).forEach(update::addUnrestoredPaths);
        neighbours(state, update.getStack(), services)
                .map(Service::getId)
                .distinct()
                .limit(NAMED_MAX + 1)
                .forEach(update::addNeighbourIds);
    }

    /** Returns the services with data in other stacks that some services depend on or share a network with. */
    static Stream<Service> neighbours(ClusterState state, String stack, List<Service> services) {
        Set<String> networks =
                services.stream().flatMap(service -> networks(state, service)).collect(Collectors.toSet());
        Stream<Service> needed =
                services.stream().flatMap(service -> DependencyStartup.direct(state, service).stream());
        Stream<Service> near = state.services().values().stream()
                .filter(other -> networks(state, other).anyMatch(networks::contains))
                .sorted(Comparator.comparing(DisplayFormat::serviceName));
        return Stream.concat(needed, near)
                .filter(other -> !StackUpdates.stackOf(other).equals(stack)
                        && !TaskStates.isJob(other)
                        && writable(state, other).findAny().isPresent());
    }

    private static Stream<Mount> writable(ClusterState state, Service service) {
        return MountData.of(state, service).stream()
                .filter(MountData::isWritableData)
                .map(MountData::mount);
    }

    private static Stream<String> networks(ClusterState state, Service service) {
        return Lookups.networksOf(service.getSpec()).stream()
                .map(config -> Lookups.network(state, config.getTarget()))
                .filter(Objects::nonNull)
                .map(Network::getId);
    }

    /** Returns the lines for a safe update that was undone. Of other stacks, it names only what the state shows. */
    static List<String> describe(ClusterState state, StackUpdate update) {
        boolean undone = update.getPhase() == (StackHistory.isRollback(update) ? Phase.SUCCEEDED : Phase.ROLLED_BACK);
        if (!undone || update.getRequest().getPlain()) {
            return List.of();
        }
        List<String> neighbours = update.getNeighbourIdsList().stream()
                .flatMap(id -> Stream.ofNullable(state.services().get(id)))
                .map(other -> "the data of service " + DisplayFormat.serviceName(other))
                .toList();
        List<String> left = Stream.concat(neighbours.stream(), update.getUnrestoredPathsList().stream())
                .toList();
        return List.of(
                "restored: "
                        + (update.getVolumesCount() == 0
                                ? "the services, but no data"
                                : "the services, and the " + (update.getVolumesCount() == 1 ? "volume " : "volumes ")
                                        + list(update.getVolumesList())),
                "not restored: " + (left.isEmpty() ? "" : list(left) + ", and ")
                        + (neighbours.isEmpty() ? "any" : "any other") + " data outside the stack");
    }

    static String list(List<String> names) {
        return String.join(", ", names.subList(0, Math.min(names.size(), NAMED_MAX)))
                + (names.size() > NAMED_MAX ? ", ..." : "");
    }
}
