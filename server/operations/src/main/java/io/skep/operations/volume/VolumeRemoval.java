package io.skep.operations.volume;

import io.skep.apitypes.ApiException;
import io.skep.apitypes.volume.RemovedData;
import io.skep.common.text.ShellWords;
import io.skep.control.data.DataRecords;
import io.skep.control.data.DataUsers;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.activity.ActivityKind;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.Replicas;
import io.skep.control.data.volume.VolumeCopies;
import io.skep.control.model.TaskStates;
import io.skep.manager.ClusterAccess;
import io.skep.manager.LeasedActivity;
import io.skep.operations.ActivityTurns;
import io.skep.operations.ClusterProvider;
import io.skep.operations.ObjectLookup;
import io.skep.operations.volume.NodeVolumes.Inventory;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.CopyLocation;
import io.skep.wire.Node;
import io.skep.wire.RetiredReplica;
import io.skep.wire.Task;
import io.skep.wire.UpdateVolume;
import io.skep.wire.VolumeRecord;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One request to delete a volume, or its copy on one node.
 *
 * <p>The data is deleted before its record, so an interrupted removal leaves no copy that the cluster has forgotten.
 */
public final class VolumeRemoval {
    private static final Duration STOP_TIMEOUT = Duration.ofSeconds(30);

    private final ClusterProvider clusterProvider;
    private final NodeVolumes nodes;
    private final ClusterState state;
    private final String name;
    private final boolean force;
    private final String leaseId;
    private final List<String> warnings = new ArrayList<>();

    private VolumeRemoval(
            ClusterProvider clusterProvider, ClusterState state, String name, boolean force, String leaseId) {
        this.leaseId = leaseId;
        this.clusterProvider = clusterProvider;
        this.nodes = new NodeVolumes(clusterProvider.cluster());
        this.state = state;
        this.name = name;
        this.force = force;
    }

    /**
     * Waits for the other operations on a volume, and deletes it.
     *
     * @return which copies were forgotten without being deleted
     */
    public static List<String> run(ClusterProvider clusterProvider, String name, RemovedData.VolumeQuery query)
            throws InterruptedException {
        ClusterAccess cluster = clusterProvider.cluster();
        ClusterState state = cluster.read();
        if (query.node().isEmpty()) {
            DataUsers.requireUnused(state, name);
        }
        try (LeasedActivity lease = ActivityTurns.take(cluster, Activity.of(ActivityKind.REMOVAL, name), "")) {
            VolumeRemoval removal =
                    new VolumeRemoval(clusterProvider, cluster.localState(), name, query.force(), lease.id());
            if (query.node().isEmpty()) {
                removal.removeAll();
            } else {
                removal.removeFrom(ObjectLookup.find(removal.state, Kind.NODE, query.node()));
            }
            return List.copyOf(removal.warnings);
        }
    }

    /** Deletes all copies of a pinned volume, the only copy of another, or the copy of a safe update. */
    private void removeAll() throws InterruptedException {
        DataUsers.requireUnused(state, name);
        VolumeRecord volume = state.volumes().get(name);
        if (volume == null) {
            Node holder = onlyHolder();
            if (holder != null) {
                delete(holder);
            } else if (state.dataRecords().get(name) == null
                    && !StackCopies.remove(clusterProvider, state, name, warnings)) {
                throw NodeVolumes.notFound(name);
            }
            if (state.dataRecords().get(name) != null) {
                execute(UpdateVolume.newBuilder().setRemove(UpdateVolume.Remove.getDefaultInstance()));
            }
            return;
        }

        if (volume.getKind() == VolumeRecord.Kind.SHARED) {
            execute(UpdateVolume.newBuilder().setRemove(UpdateVolume.Remove.getDefaultInstance()));
            warnings.add("the data of shared volume " + name + " was kept; to delete it, remove the directory " + name
                    + " in shared-volume-root");
            return;
        }
        if (!volume.getHostPath().isEmpty()) {
            execute(UpdateVolume.newBuilder().setRemove(UpdateVolume.Remove.getDefaultInstance()));
            warnAboutHostPath(volume);
            return;
        }
        List<Node> holders = Stream.concat(
                        volume.getStaleCopiesList().stream().map(copy -> copy.getNodeId()),
                        Stream.of(volume.getNodeId()))
                .map(state.nodes()::get)
                .filter(Objects::nonNull)
                .toList();
        holders.forEach(this::requireDeletable);
        for (Node holder : holders) {
            if (Replicas.isReplicated(volume) && holder.getId().equals(volume.getNodeId())) {
                awaitUnmounted(holder);
            } else {
                delete(holder);
            }
        }
        execute(UpdateVolume.newBuilder().setRemove(UpdateVolume.Remove.getDefaultInstance()));
        awaitReplicasDeleted();
        removeNamesakes(holders);
    }

    /**
     * Deletes the empty volumes of this name that standalone containers have created on other nodes, and warns of any
     * that stays. The next deployment would take it for the data.
     */
    private void removeNamesakes(List<Node> holders) throws InterruptedException {
        List<Node> others = state.nodes().values().stream()
                .filter(node -> !holders.contains(node))
                .toList();
        for (NodeVolumes.Inventory inventory : nodes.list(others, List.of(name)).values()) {
            if (!inventory.volumes().containsKey(name)) {
                continue;
            }
            String reason = "it is not empty";
            if (!inventory.hasData(name)) {
                try {
                    nodes.remove(inventory.node(), name);
                    continue;
                } catch (IOException e) {
                    reason = String.valueOf(e.getMessage());
                }
            }
            String node = DisplayFormat.name(inventory.node());
            warnings.add("node " + node + " keeps another volume named " + name + " (" + reason
                    + "); the next deployment uses it. To see its files, run: skep volume export "
                    + ShellWords.quote(name)
                    + " DIRECTORY");
        }
    }

    /** The nodes delete replicas on the leader's order, which also reaches one that returns later. */
    private void awaitReplicasDeleted() throws InterruptedException {
        ClusterState latest = clusterProvider
                .cluster()
                .awaitLocalState(
                        each -> deleting(each).allMatch(node -> NodeVolumes.unreachable(node) != null), STOP_TIMEOUT);
        deleting(latest)
                .forEach(node -> warnings.add(
                        "node " + DisplayFormat.name(node) + " has yet to delete its replica of volume " + name));
    }

    private Stream<Node> deleting(ClusterState latest) {
        return Stream.ofNullable(latest.volumes().get(name))
                .flatMap(volume -> Stream.concat(
                        volume.getReplication().getRetiredList().stream()
                                .filter(replica -> replica.getAction() == RetiredReplica.Action.DELETE)
                                .map(RetiredReplica::getNodeId),
                        volume.getPeriodic().getRetiredList().stream().map(CopyLocation::getNodeId)))
                .flatMap(id -> Stream.ofNullable(latest.nodes().get(id)));
    }

    /** Returns the IDs of the nodes with a replica or a periodic copy that only an administrator deletes. */
    public static Stream<String> keepers(VolumeRecord volume) {
        return Stream.concat(
                Replicas.kept(volume).stream().map(RetiredReplica::getNodeId),
                volume.getPeriodic().getAbandonedList().stream()
                        .map(copy -> copy.getLocation().getNodeId()));
    }

    /** Deletes a copy that is not the owner's. */
    private void removeFrom(Node node) throws InterruptedException {
        VolumeRecord volume = state.volumes().get(name);
        if (volume != null) {
            if (PeriodicCopies.set(volume).hasTakeover()) {
                throw new ApiException(409, "volume " + name + " is failing over; try again afterwards");
            } else if (keepers(volume).anyMatch(node.getId()::equals)
                    && !VolumeCopies.hasStaleCopy(volume, node.getId())) {
                execute(UpdateVolume.newBuilder()
                        .setRemoveCopy(UpdateVolume.RemoveCopy.newBuilder().setNodeId(node.getId())));
                awaitReplicasDeleted();
                return;
            } else if (PeriodicCopies.standbyId(volume).equals(node.getId())
                    && !VolumeCopies.hasStaleCopy(volume, node.getId())) {
                throw new ApiException(
                        409,
                        "node " + DisplayFormat.name(node) + " is the standby of volume " + name
                                + "; to give up the second copy, run \"skep volume replicate --undo " + name + "\"");
            } else if (volume.getNodeId().equals(node.getId())) {
                throw new ApiException(
                        409,
                        "node " + DisplayFormat.name(node) + " has the current data of volume " + name
                                + "; remove the whole volume without --node, or release it first");
            }
        }
        if (isRemembered(node) || (volume != null && VolumeCopies.hasStaleCopy(volume, node.getId()))) {
            if (volume == null || volume.getHostPath().isEmpty()) {
                delete(node);
            } else {
                warnAboutHostPath(volume);
            }
            execute(UpdateVolume.newBuilder()
                    .setRemoveCopy(UpdateVolume.RemoveCopy.newBuilder().setNodeId(node.getId())));
        } else if (nodes.list(List.of(node), List.of(name)).values().stream().allMatch(each -> each.lacks(name))) {
            throw new ApiException(404, "node " + DisplayFormat.name(node) + " has no volume " + name);
        } else {
            delete(node);
        }
    }

    private void warnAboutHostPath(VolumeRecord volume) {
        warnings.add("the host path " + volume.getHostPath() + " was kept; Skep deletes no source of a bind mount");
    }

    private boolean isRemembered(Node node) {
        return DataRecords.uses(state, name).stream()
                .anyMatch(use -> use.getNodeId().equals(node.getId()) && !use.getPinned() && !use.getMissing());
    }

    /** Returns the node that has an unpinned volume, or null. */
    private @Nullable Node onlyHolder() throws InterruptedException {
        List<Node> holders = nodes.list(state.nodes().values(), List.of(name)).values().stream()
                .filter(inventory -> inventory.volumes().containsKey(name)
                        || (inventory.error() != null && isRemembered(inventory.node())))
                .map(Inventory::node)
                .toList();
        if (holders.isEmpty()) {
            return null;
        }
        if (holders.size() > 1) {
            throw new ApiException(
                    409,
                    "volume " + name + " is not pinned and exists on several nodes ("
                            + String.join(
                                    ", ",
                                    holders.stream().map(DisplayFormat::name).toList())
                            + "); name one with --node");
        }
        return holders.getFirst();
    }

    private void requireDeletable(Node node) {
        String unreachable = NodeVolumes.unreachable(node);
        if (unreachable != null && !force) {
            throw new ApiException(
                    409,
                    "cannot delete volume " + name + ": " + unreachable + "; run \"docker volume rm " + name
                            + "\" on that node or wait for it, or use --force to forget its copy");
        }
    }

    /** Waits for the tasks of a service that was just removed. */
    private void awaitUnmounted(Node node) throws InterruptedException {
        ClusterState latest = clusterProvider
                .cluster()
                .awaitLocalState(
                        each -> {
                            List<Task> users = DataUsers.runningOn(each, name, node.getId());
                            return users.isEmpty() || users.stream().anyMatch(TaskStates::isDesired);
                        },
                        STOP_TIMEOUT);
        List<Task> users = DataUsers.runningOn(latest, name, node.getId());
        if (!users.isEmpty()) {
            throw new ApiException(
                    409,
                    "volume " + name + " is in use by task " + DisplayFormat.name(users.getFirst()) + " on node "
                            + DisplayFormat.name(node) + "; try again when it has stopped");
        }
    }

    private void delete(Node node) throws InterruptedException {
        requireDeletable(node);
        String unreachable = NodeVolumes.unreachable(node);
        if (unreachable != null) {
            warnings.add("volume " + name + " was not deleted there: " + unreachable);
            return;
        }
        awaitUnmounted(node);
        try {
            nodes.remove(node, name);
        } catch (IOException e) {
            throw new ApiException(
                    409,
                    "failed to delete volume " + name + " on node " + DisplayFormat.name(node) + ": " + e.getMessage());
        }
    }

    private void execute(UpdateVolume.Builder change) {
        clusterProvider.execute(command -> command.setActivityId(leaseId).setUpdateVolume(change.setName(name)));
    }
}
