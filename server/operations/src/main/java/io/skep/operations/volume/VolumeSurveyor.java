package io.skep.operations.volume;

import io.skep.common.label.SkepLabel;
import io.skep.control.data.DataRecords;
import io.skep.control.data.bind.BindSources;
import io.skep.control.data.ledger.DeletedHostPaths;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.data.mount.ProtectedMounts;
import io.skep.control.data.mount.VolumeKinds;
import io.skep.control.data.protect.ProtectionScope;
import io.skep.control.data.volume.DataMount;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.manager.ClusterAccess;
import io.skep.operations.ClusterProvider;
import io.skep.operations.volume.NodeVolumes.Inventory;
import io.skep.store.ClusterState;
import io.skep.wire.Command;
import io.skep.wire.LocalVolume;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeSettings;
import io.skep.wire.VolumeSurvey;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * Asks all nodes whether they have the volumes that a command is about to pin, so that the leader adopts existing data
 * instead of starting a task on an empty volume. A command that pins nothing new costs no request.
 */
public final class VolumeSurveyor {
    /** The maximum number of a service's slots whose volumes are surveyed before they have tasks. */
    private static final int SLOTS_MAX = 1000;

    private final ClusterProvider clusterProvider;

    /**
     * Creates a surveyor.
     *
     * @param clusterProvider provides the unfiltered cluster, because data may be on a node that the caller cannot see
     */
    public VolumeSurveyor(ClusterProvider clusterProvider) {
        this.clusterProvider = clusterProvider;
    }

    /**
     * A survey for a command.
     *
     * @param gaps why some nodes are not in it
     */
    public record Result(VolumeSurvey survey, List<String> gaps) {
        public static final Result NONE = new Result(VolumeSurvey.getDefaultInstance(), List.of());

        /** Services that share a volume report the same copies, which must not count twice. */
        public Result plus(Result other) {
            VolumeSurvey both = survey.toBuilder().mergeFrom(other.survey).build();
            return new Result(
                    VolumeSurvey.newBuilder()
                            .addAllNodeIds(new LinkedHashSet<>(both.getNodeIdsList()))
                            .addAllCopies(new LinkedHashSet<>(both.getCopiesList()))
                            .addAllPaths(new LinkedHashSet<>(both.getPathsList()))
                            .addAllRemembered(new LinkedHashSet<>(both.getRememberedList()))
                            .addAllContents(new LinkedHashSet<>(both.getContentsList()))
                            .addAllUnused(new LinkedHashSet<>(both.getUnusedList()))
                            .build(),
                    Stream.concat(gaps.stream(), other.gaps.stream()).distinct().toList());
        }

        /** Attaches the survey to a command, unless it is empty. */
        public Command.Builder addTo(Command.Builder command) {
            return survey.equals(VolumeSurvey.getDefaultInstance()) ? command : command.setVolumeSurvey(survey);
        }
    }

    public DataChangeCheck dataChanges() {
        return new DataChangeCheck(clusterProvider);
    }

    /** Surveys the volumes that a service's new spec pins, the bind sources that it locates, and its earlier data. */
    public Result forService(String serviceId, ServiceSpec spec) throws InterruptedException {
        Service service = Service.newBuilder().setId(serviceId).setSpec(spec).build();
        Set<String> paths = BindSources.relevantTo(spec);
        if (paths.isEmpty()
                && NamedMount.of(service, 1).isEmpty()
                && DataMount.of(service, 1).isEmpty()
                && !DeletedHostPaths.mayApply(spec)) {
            return Result.NONE;
        }
        ClusterAccess cluster = clusterProvider.cluster();
        ClusterState state = cluster.read();
        boolean byPolicy = VolumeRecords.settings(state).getPolicy() == VolumeSettings.Policy.PINNED;
        Result volumes = survey(cluster, state, newNames(state, service, byPolicy));
        return new Result(
                volumes.survey().toBuilder()
                        .addAllPaths(NodePaths.survey(cluster, state.nodes().values(), paths))
                        .addAllRemembered(
                                DataSurveyor.ask(cluster, state.nodes().values(), unusedData(state, service)))
                        .addAllUnused(NodePaths.surveyContents(cluster, state, DeletedHostPaths.questions(state, spec)))
                        .build(),
                volumes.gaps());
    }

    /** Returns the remembered, unpinned data that a service is about to use again. */
    private static Set<String> unusedData(ClusterState state, Service service) {
        Set<String> sources = new TreeSet<>();
        List<DataMount> first = DataMount.of(service, 1);
        long slots = first.stream().allMatch(mount -> mount.slot() == 0)
                ? 1
                : Math.clamp(service.getSpec().getReplicated().getReplicas(), 1, SLOTS_MAX);
        for (long slot = 1; slot <= slots; slot++) {
            for (DataMount mount : DataMount.of(service, slot)) {
                if (DataRecords.uses(state, mount.source()).stream()
                        .anyMatch(use ->
                                DataRecords.isLatestCopy(use) && !DataRecords.isActive(use) && !use.getPinned())) {
                    sources.add(mount.source());
                }
            }
        }
        return sources;
    }

    /** Returns whether a node reports that it has the data of a volume, or the host path of a bind's record. */
    public boolean hasCopy(Node node, VolumeRecord volume) throws InterruptedException {
        ClusterAccess cluster = clusterProvider.cluster();
        return volume.getHostPath().isEmpty()
                ? new NodeVolumes(cluster)
                        .list(List.of(node), List.of(volume.getName())).values().stream()
                                .anyMatch(inventory -> inventory.hasData(volume.getName()))
                : NodePaths.survey(cluster, List.of(node), Set.of(volume.getHostPath())).stream()
                        .anyMatch(VolumeSurvey.Path::getExists);
    }

    /** Surveys the volumes that the policy {@code pinned} pins. */
    public Result forPolicy() throws InterruptedException {
        ClusterAccess cluster = clusterProvider.cluster();
        ClusterState state = cluster.read();
        Set<String> names = new TreeSet<>();
        state.services().values().forEach(service -> names.addAll(newNames(state, service, true)));
        return survey(cluster, state, names);
    }

    /** Surveys the volumes that the protection of a stack pins. */
    public Result forProtection(String stack) throws InterruptedException {
        ClusterAccess cluster = clusterProvider.cluster();
        ClusterState state = cluster.read();
        Set<String> names = new TreeSet<>();
        ProtectionScope.of(state, stack)
                .services()
                .forEach(service -> names.addAll(newNames(state, service, false, true)));
        return survey(cluster, state, names);
    }

    private static Set<String> newNames(ClusterState state, Service service, boolean byPolicy) {
        return newNames(
                state,
                service,
                byPolicy,
                ProtectedMounts.isProtected(state, StackUpdates.stackOf(service))
                        || service.getSpec().getAnnotations().containsLabels(SkepLabel.PROTECT.key()));
    }

    private static Set<String> newNames(ClusterState state, Service service, boolean byPolicy, boolean byProtection) {
        ServiceSpec spec = service.getSpec();
        List<NamedMount> mounts = new ArrayList<>(NamedMount.ofAllSlots(state, service));
        long slots = Math.max(
                spec.getReplicated().getReplicas(), spec.getReplicatedJob().getTotalCompletions());
        if (!TaskStates.isGlobal(service) && NamedMount.of(service, 1).stream().anyMatch(NamedMount::perSlot)) {
            Stream.iterate(1, slot -> slot <= Math.clamp(slots, 1, SLOTS_MAX), slot -> slot + 1)
                    .forEach(slot -> mounts.addAll(NamedMount.of(service, slot)));
        }
        Set<String> names = new TreeSet<>();
        for (NamedMount mount : mounts) {
            if (state.volumes().get(mount.name()) == null
                    && !mount.isAnonymous()
                    && (VolumeKinds.asksForRecord(mount.mount())
                            || mount.isKeptBy(spec)
                            || (byProtection && !mount.isBind() && !mount.isEphemeral())
                            || (byPolicy && mount.followsPolicy(spec)))) {
                names.add(mount.name());
            }
        }
        return names;
    }

    /**
     * Returns the volumes that certainly exist on one node only. Any other vacant volume must not compete with the
     * data, but the only one chooses the node, as after {@code docker volume create}.
     */
    private static Set<String> uniqueNames(Collection<Inventory> inventories) {
        if (inventories.stream().anyMatch(inventory -> inventory.error() != null)) {
            return Set.of();
        }
        Map<String, Integer> counts = new HashMap<>();
        inventories.forEach(
                inventory -> inventory.volumes().keySet().forEach(name -> counts.merge(name, 1, Integer::sum)));
        counts.values().removeIf(count -> count > 1);
        return counts.keySet();
    }

    private static Result survey(ClusterAccess cluster, ClusterState state, Set<String> names)
            throws InterruptedException {
        if (names.isEmpty()) {
            return Result.NONE;
        }
        VolumeSurvey.Builder survey = VolumeSurvey.newBuilder();
        List<String> gaps = new ArrayList<>();
        Collection<Inventory> inventories =
                new NodeVolumes(cluster).list(state.nodes().values(), names).values();
        Set<String> unique = uniqueNames(inventories);
        for (Inventory inventory : inventories) {
            String error = inventory.error();
            if (error != null) {
                gaps.add(error);
                continue;
            }
            survey.addNodeIds(inventory.node().getId());
            for (LocalVolume volume : inventory.volumes().values()) {
                boolean exempt = volume.getExternal()
                        || volume.getLabelsOrDefault(SkepLabel.VOLUME.key(), "").equals(VolumeKinds.EPHEMERAL);
                if (volume.getVacant() && !exempt && !unique.contains(volume.getName())) {
                    continue;
                }
                survey.addCopies(VolumeSurvey.Copy.newBuilder()
                        .setName(volume.getName())
                        .setNodeId(inventory.node().getId())
                        .setCreatedAt(volume.getCreatedAt())
                        .setExempt(exempt));
            }
        }
        return new Result(survey.build(), gaps);
    }
}
