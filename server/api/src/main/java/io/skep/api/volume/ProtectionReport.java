package io.skep.api.volume;

import io.skep.api.volume.NodeContents.PlaceOnNode;
import io.skep.apitypes.volume.ProtectionDetails;
import io.skep.apitypes.volume.ReplicationDetails;
import io.skep.apitypes.volume.ReplicationDetails.Method;
import io.skep.common.label.SkepLabel;
import io.skep.control.data.DataUsers;
import io.skep.control.data.ledger.DataPlace;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.data.mount.ProtectedMounts;
import io.skep.control.data.protect.MethodChoice;
import io.skep.control.data.protect.MountNeed;
import io.skep.control.data.protect.PathConversion;
import io.skep.control.data.protect.ProtectionScope;
import io.skep.control.data.protect.ProtectionTrial;
import io.skep.control.data.replica.Failover;
import io.skep.control.data.replica.Standbys;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.Replicas;
import io.skep.control.data.volume.SharedVolumeRules;
import io.skep.control.data.volume.VolumePlacement;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.CommandException;
import io.skep.control.model.Lookups;
import io.skep.control.model.NetworkModes;
import io.skep.control.model.Nodes;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.control.service.scheduler.NodeFit;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.DataMeasurement;
import io.skep.wire.NetworkAttachmentConfig;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.ProtectionSettings;
import io.skep.wire.ReplicaPair;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Describes the protection of a stack in the cluster's state, or in that of a {@link ProtectionTrial}. */
final class ProtectionReport {
    private final ClusterState state;
    private final ProtectionScope scope;
    private final boolean enabled;
    private final List<VolumeRecord> volumes;
    private final Map<String, Set<String>> users;
    private final Map<String, Node> standbys = new HashMap<>();
    private final Set<String> obstacles = new LinkedHashSet<>();

    ProtectionReport(ClusterState state, String stack) {
        this.state = state;
        this.scope = ProtectionScope.of(state, stack);
        this.enabled = ProtectedMounts.isProtected(state, stack);
        this.volumes = enabled ? scope.volumes(state) : scope.volumesWithUnused(state);
        this.users = DataUsers.serviceNames(state);
        for (VolumeRecord volume : volumes) {
            if (method(volume) != Method.NONE && state.nodes().get(volume.getNodeId()) != null) {
                Standbys.Choice choice = Standbys.preview(state, volume, NodeFit.RULES);
                Node node = choice.node();
                if (node != null) {
                    standbys.put(volume.getName(), node);
                }
                if (!choice.problem().isEmpty()) {
                    obstacles.add((node == null ? "no standby" : "standby " + DisplayFormat.name(node)) + ": "
                            + choice.problem());
                }
            }
        }
        scope.services().forEach(this::checkPlacement);
    }

    private static Method method(VolumeRecord volume) {
        return volume.getReplication().getWanted()
                ? Method.SYNC
                : volume.hasPeriodicWish() ? Method.PERIODIC : Method.NONE;
    }

    /** The choice of a standby checks the tasks with data. The others need any second node. */
    private void checkPlacement(Service service) {
        List<Task> tasks = state.tasksOfService(service.getId()).stream()
                .filter(TaskStates::isServing)
                .toList();
        Set<String> nodeIds = tasks.stream().map(Task::getNodeId).collect(Collectors.toSet());
        Task next = tasks.isEmpty() ? Task.getDefaultInstance() : tasks.getFirst();
        if (nodeIds.size() == 1 && !TaskStates.isJob(service) && !TaskStates.isReplacedWhenEvicted(next)) {
            obstacles.add("service " + DisplayFormat.serviceName(service)
                    + " has the restart condition none; give it a restart policy");
        } else if (nodeIds.size() == 1
                && service.getSpec().hasGlobal()
                && state.nodes().size() > 1) {
            obstacles.add("the global service " + DisplayFormat.serviceName(service) + " runs on only one node");
        }
        if (nodeIds.size() != 1
                || TaskStates.isGlobal(service)
                || NetworkModes.isCompanion(next.getSpec())
                || !VolumePlacement.of(state, next).volumes().isEmpty()) {
            return;
        }
        SortedSet<String> reasons = new TreeSet<>();
        for (Node node : state.nodes().values()) {
            if (Nodes.isAvailable(node) && !nodeIds.contains(node.getId())) {
                String rejection = NodeFit.rejection(state, List.of(next), node);
                if (rejection == null) {
                    return;
                }
                reasons.add(DisplayFormat.name(node) + ": " + rejection);
            }
        }
        if (!reasons.isEmpty()) {
            obstacles.add(
                    "service " + DisplayFormat.serviceName(service) + " has no second node; " + reasons.getFirst());
        }
    }

    /** Returns where the standbys keep their copies. */
    Set<PlaceOnNode> standbyDisks() {
        return volumes.stream().map(this::standbyDisk).collect(Collectors.toSet());
    }

    private PlaceOnNode standbyDisk(VolumeRecord volume) {
        return new PlaceOnNode(
                standbys.getOrDefault(volume.getName(), Node.getDefaultInstance())
                        .getId(),
                new DataPlace(
                        method(volume) == Method.PERIODIC
                                ? volume.getPeriodicWish().getDirectory()
                                : "",
                        ""));
    }

    ProtectionDetails describe(Map<PlaceOnNode, DataMeasurement> measured) {
        List<ProtectionDetails.Data> data =
                volumes.stream().map(volume -> describe(volume, measured)).toList();
        if (!enabled) {
            return new ProtectionDetails(
                    scope.stack(), false, data, List.of(), List.of(), List.of(), List.of(), false, absences());
        }
        List<ProtectionDetails.Uncopied> uncopied = new ArrayList<>();
        List<String> allObstacles = new ArrayList<>(obstacles);
        for (MountNeed mount : scope.mounts()) {
            String service = DisplayFormat.serviceName(mount.service());
            String source = mount.data().mount().getSource().isEmpty()
                    ? mount.data().target()
                    : mount.data().mount().getSource();
            if (mount.need() == MountNeed.Need.STAYS) {
                allObstacles.add(source + " of service " + service + ": " + mount.reason());
            } else if (mount.need() == MountNeed.Need.COPY
                    && mount.records(state).isEmpty()) {
                uncopied.add(new ProtectionDetails.Uncopied(
                        service, source, "it is copied once its tasks run on one node", true));
            } else if (!mount.reason().isEmpty()) {
                uncopied.add(new ProtectionDetails.Uncopied(
                        service, source, mount.reason(), mount.need() == MountNeed.Need.UNKNOWN));
            }
        }
        List<String> dependencies = scope.services().stream()
                .filter(service -> !StackUpdates.stackOf(service).equals(scope.stack()))
                .map(DisplayFormat::serviceName)
                .toList();
        return new ProtectionDetails(
                scope.stack(),
                true,
                data,
                uncopied,
                images(),
                dependencies,
                allObstacles,
                !quorumNodes().isEmpty(),
                notes());
    }

    private ProtectionDetails.Data describe(VolumeRecord volume, Map<PlaceOnNode, DataMeasurement> measured) {
        ReplicationDetails replication = VolumeReplicationEndpoints.describe(state, volume);
        Method method = method(volume);
        Node standby = standbys.get(volume.getName());
        DataMeasurement data = measured.get(PlaceOnNode.of(volume));
        DataMeasurement disk = measured.get(standbyDisk(volume));
        String reason = volume.getProtection().getOverridden()
                ? "chosen with skep volume replicate"
                : volume.getProtection().getReason();
        boolean undecided = enabled && method == Method.NONE;
        boolean ready = enabled
                ? hasWantedCopy(volume, replication, standby)
                        || (volume.getNodeId().isEmpty() && !volume.getAmbiguous())
                : method != Method.NONE || replication.state() == ReplicationDetails.State.OFF;
        boolean stalled = undecided
                ? !new MethodChoice(ProtectionSettings.Method.AUTO, reason).isPending()
                : hasFailed(volume)
                        || !Nodes.isReady(state, volume.getNodeId())
                        || (enabled && (standby == null || !Nodes.isReady(state, standby.getId())));
        return new ProtectionDetails.Data(
                volume.getName(),
                volume.getHostPath(),
                List.copyOf(users.getOrDefault(volume.getName(), Set.of())),
                method,
                reason,
                replication.primary(),
                standby == null ? "" : DisplayFormat.name(standby),
                data == null ? null : data.getSizeBytes(),
                data != null && data.getPartial(),
                disk == null ? null : disk.getFreeBytes(),
                method == Method.PERIODIC ? PeriodicCopies.interval(volume).toSeconds() : null,
                PeriodicJson.acceptedLossSeconds(volume),
                PeriodicCopies.asOf(volume),
                (method == Method.SYNC) != Replicas.isReplicated(volume)
                        && !volume.getNodeId().isEmpty(),
                ready,
                !ready && stalled,
                !PeriodicCopies.set(volume).getGuardId().isEmpty()
                        && !PeriodicCopies.set(volume).getLeased(),
                undecided ? reason : replication.message(),
                data == null ? "" : data.getDatabase(),
                measured.isEmpty() || volume.getHostPath().isEmpty() ? "" : conversionObstacle(volume));
    }

    private static boolean hasWantedCopy(VolumeRecord volume, ReplicationDetails replication, @Nullable Node standby) {
        return replication.state() == ReplicationDetails.State.IN_SYNC
                && replication.method() == method(volume)
                && standby != null
                && standby.getId().equals(replication.standbyId())
                && PeriodicCopies.copy(volume)
                        .getLocation()
                        .equals(PeriodicCopies.set(volume).getTarget());
    }

    private static boolean hasFailed(VolumeRecord volume) {
        ReplicaPair pair = Replicas.pair(volume);
        // One pass may fail because a task was just starting, or the leader has changed.
        return PeriodicCopies.set(volume).getFailures() > 1
                || !(volume.getReplication().getError() + pair.getPrimaryError() + pair.getStandbyError()).isEmpty();
    }

    private String conversionObstacle(VolumeRecord volume) {
        try {
            var _ = PathConversion.of(state, scope.stack(), volume.getHostPath());
            return "";
        } catch (CommandException e) {
            return e.text();
        }
    }

    private List<ProtectionDetails.Image> images() {
        Map<String, Long> sizes = new HashMap<>();
        state.nodes().values().stream()
                .flatMap(node -> node.getDescription().getHeldImages().getImagesList().stream())
                .forEach(image -> sizes.merge(image.getReference(), image.getSizeBytes(), Math::max));
        return scope.services().stream()
                .map(service -> service.getSpec().getTask())
                .map(task -> new ProtectionDetails.Image(
                        DisplayFormat.imageName(task),
                        sizes.get(task.getContainer().getImage())))
                .distinct()
                .toList();
    }

    private List<String> absences() {
        return volumes.stream()
                .filter(PeriodicCopies::isAway)
                .map(volume -> "its data has failed over to node " + VolumeRecords.ownerName(state, volume)
                        + ", and stays there until: skep stack failback " + scope.stack())
                .distinct()
                .toList();
    }

    private List<String> notes() {
        List<String> notes = new ArrayList<>(absences());
        List<VolumeRecord> periodic = volumes.stream()
                .filter(volume -> method(volume) == Method.PERIODIC)
                .toList();
        if (periodic.stream().map(VolumeRecord::getNodeId).distinct().count() > 1) {
            notes.add("its data is on several nodes; after the loss of one, that node's part is older than the rest");
        } else if (!periodic.isEmpty() && volumes.stream().anyMatch(volume -> method(volume) == Method.SYNC)) {
            notes.add("after a failover, its periodically copied data is older than its synchronous volumes");
        }
        if (periodic.stream()
                .anyMatch(volume -> volume.getPeriodicWish().hasAcceptedLoss()
                        && volume.getPeriodicWish().getAcceptedLoss().getSeconds()
                                <= PeriodicCopies.interval(volume)
                                        .plus(Failover.DETECTION)
                                        .toSeconds())) {
            notes.add(
                    "the accepted loss does not cover the interval and the time to notice a lost node, so a failover will at times wait for your command");
        }
        quorumNodes()
                .forEach(node -> notes.add("node " + DisplayFormat.name(node)
                        + " is needed for the quorum, so no failover is unattended, and after its loss you must"
                        + " first recover the cluster; three managers avoid both"));
        List<String> neighbours = neighbours();
        if (!neighbours.isEmpty()) {
            notes.add("it shares a network with the unprotected data of " + String.join(", ", neighbours)
                    + "; if it needs those services, protect their stacks, or name them in the label "
                    + SkepLabel.DEPENDS_ON.key());
        }
        return notes;
    }

    private List<Node> quorumNodes() {
        List<Node> managers = state.nodes().values().stream()
                .filter(node -> node.getRole() == NodeRole.MANAGER)
                .toList();
        return managers.size() >= 3 || standbys.isEmpty()
                ? List.of()
                : managers.stream()
                        .filter(node -> standbys.containsValue(node)
                                || volumes.stream()
                                        .anyMatch(volume -> volume.getNodeId().equals(node.getId())))
                        .toList();
    }

    /** An app may use another stack's database without declaring that. */
    private List<String> neighbours() {
        Set<String> networks =
                scope.services().stream().flatMap(ProtectionReport::networks).collect(Collectors.toSet());
        return state.services().values().stream()
                .filter(service ->
                        !scope.services().contains(service) && networks(service).anyMatch(networks::contains))
                .filter(service -> NamedMount.ofAllSlots(state, service).stream()
                        .flatMap(mount -> Stream.ofNullable(state.volumes().get(mount.name())))
                        .anyMatch(volume -> method(volume) == Method.NONE && !SharedVolumeRules.isShared(volume)))
                .map(DisplayFormat::serviceName)
                .sorted()
                .toList();
    }

    private static Stream<String> networks(Service service) {
        return Lookups.networksOf(service.getSpec()).stream().map(NetworkAttachmentConfig::getTarget);
    }
}
