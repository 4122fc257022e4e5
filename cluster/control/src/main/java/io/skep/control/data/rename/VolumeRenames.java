package io.skep.control.data.rename;

import io.skep.common.label.StackLabels;
import io.skep.control.data.DataUsers;
import io.skep.control.data.activity.Activities;
import io.skep.control.data.activity.ActivitySupervisor;
import io.skep.control.data.activity.Holds;
import io.skep.control.data.activity.RecordedActivities;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.data.volume.MovedCheckpoints;
import io.skep.control.data.volume.Replicas;
import io.skep.control.data.volume.RestoredVolumes;
import io.skep.control.data.volume.SetAsideRecords;
import io.skep.control.data.volume.VolumeAdoption;
import io.skep.control.data.volume.VolumeCopies;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.IdSource;
import io.skep.control.model.Lookups;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.StaleCopy;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeRename;
import io.skep.wire.VolumeRename.Phase;
import io.skep.wire.VolumeReport;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Starts and ends the renames of volumes. A rename holds the records of both names, and its node repeats the operation
 * until it has reported a result, so a crash only delays it.
 *
 * <p>The record of the old name then points to the new one. A service that still mounts it, or is rolled back to it,
 * waits instead of starting empty. Data that is {@linkplain SetAsideRecords set aside} leaves no such pointer.
 */
public final class VolumeRenames {
    private VolumeRenames() {}

    public static boolean isActive(VolumeRecord volume) {
        return RecordedActivities.hasRename(volume);
    }

    /** Returns whether a record is the old name of an active rename. Only that one drives it. */
    static boolean isSource(VolumeRecord volume) {
        return isActive(volume) && volume.getRename().getFrom().equals(volume.getName());
    }

    /**
     * Starts a rename, and returns its ID. Reads all services, and all tasks for a name without a record.
     *
     * @param request has the names and the node
     */
    public static String start(Transaction transaction, Instant now, VolumeRename request, IdSource ids) {
        ClusterState state = transaction.state();
        VolumeRecord from = state.volumes().get(request.getFrom());
        if (from != null && isSource(from) && from.getRename().getTo().equals(request.getTo())) {
            // Repeating the command returns the rename in progress.
            return from.getRename().getId();
        }
        Node node = Lookups.require(state, Kind.NODE, request.getNodeId());
        new Activities(state).require(RecordedActivities.rename("", request).withId(""));
        if (request.hasSetAside()) {
            DataUsers.requireUnused(state, request.getFrom());
        }
        String obstacle = obstacle(state, request, node);
        if (obstacle != null) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION, "cannot rename volume " + request.getFrom() + ": " + obstacle);
        }
        // Only tasks with a claim obey a hold.
        if (from == null) {
            VolumeAdoption.adoptChosen(
                    transaction,
                    now,
                    newRecord(request.getFrom(), ids)
                            .setNodeId(node.getId())
                            .setNodeName(DisplayFormat.name(node))
                            .setData(VolumeRecord.Data.ADOPTED));
        }
        if (state.volumes().get(request.getTo()) == null) {
            VolumeRecord.Builder to = newRecord(request.getTo(), ids);
            String stack = request.getSetAside().getStack();
            if (!stack.isEmpty()) {
                to.setStack(stack).putLabels(StackLabels.NAMESPACE, stack);
            }
            new VolumeAdoption(request.getTo(), VolumeAdoption.users(state, request.getTo()))
                    .adopt(transaction, now, to, Set.of(), List.of());
        }
        VolumeRename.Builder started =
                request.toBuilder().setId(ids.nextId()).setPhase(Phase.STOPPING).clearError();
        if (request.hasSetAside()) {
            started.getSetAsideBuilder().setExpiresAt(ProtoTimes.timestamp(now.plus(SetAsideRecords.RETENTION)));
        }
        VolumeRename rename = started.build();
        hold(transaction, now, rename, rename.getFrom(), "it is being renamed to " + rename.getTo());
        hold(transaction, now, rename, rename.getTo(), "it is getting the data of volume " + rename.getFrom());
        return rename.getId();
    }

    private static VolumeRecord.Builder newRecord(String name, IdSource ids) {
        return VolumeRecord.newBuilder().setName(name).setUid(ids.nextId()).setGeneration(1);
    }

    private static @Nullable String obstacle(ClusterState state, VolumeRename request, Node node) {
        if (request.getFrom().equals(request.getTo())) {
            return "the two names are the same";
        }
        for (String name : List.of(request.getFrom(), request.getTo())) {
            VolumeRecord volume = state.volumes().get(name);
            String obstacle = volume == null ? perNodeUse(state, name) : obstacle(volume, node);
            if (obstacle != null) {
                return obstacle;
            }
        }
        VolumeRecord from = state.volumes().get(request.getFrom());
        if (from != null && from.getAmbiguous()) {
            return "several nodes have a copy; choose one with \"skep volume adopt " + from.getName()
                    + " --node NODE\"";
        } else if (from != null && !from.getNodeId().equals(node.getId())) {
            return "node " + DisplayFormat.name(node) + " no longer has its data; try again";
        } else if (from != null && !RestoredVolumes.awaitedNodes(state, from).isEmpty()) {
            return "a node may have a newer copy than the restored cluster state knows; see \"skep volume ls\"";
        } else if (!NodeCapabilities.isSkep(node)) {
            return "node " + DisplayFormat.name(node)
                    + (NodeCapabilities.isWindows(node)
                            ? " runs Windows; copy the data to the new volume yourself"
                            : " runs Docker Engine; copy the data to the new volume yourself");
        }
        return ActivitySupervisor.loss(state, List.of(node.getId()));
    }

    private static @Nullable String obstacle(VolumeRecord volume, Node node) {

        String subject = "volume " + volume.getName();
        if (VolumeRecords.isShared(volume)) {
            return subject + " is shared; stop its services, and move the files in shared-volume-root";
        } else if (!volume.getHostPath().isEmpty()) {
            return subject + " is the host path " + volume.getHostPath() + "; use skep volume import or export";
        } else if (Replicas.hasReplicas(volume)) {
            return subject + " is replicated; run \"skep volume replicate --undo " + volume.getName() + "\" first";
        } else if (volume.getPeriodic().hasSet()) {
            return subject + " is copied periodically; run \"skep volume replicate --undo " + volume.getName()
                    + "\" first";
        }
        return volume.getStaleCopiesList().stream()
                        .anyMatch(copy -> copy.getDeleting() && copy.getNodeId().equals(node.getId()))
                ? "node " + DisplayFormat.name(node) + " is deleting its old data of " + subject
                        + "; try again afterwards"
                : null;
    }

    /** Pinning such a volume would stop the service on all other nodes. */
    private static @Nullable String perNodeUse(ClusterState state, String name) {
        for (Service service : state.services().values()) {
            if (TaskStates.isGlobal(service)
                    && NamedMount.ofAllSlots(state, service).stream()
                            .anyMatch(mount -> mount.name().equals(name))) {
                return "the global service " + DisplayFormat.serviceName(service) + " has a volume " + name
                        + " on each node; copy the data with skep volume export and import";
            }
        }
        return null;
    }

    private static void hold(Transaction transaction, Instant now, VolumeRename rename, String name, String reason) {
        VolumeRecord.Builder next =
                Holds.place(record(transaction.state(), name), rename.getId(), reason, now).toBuilder()
                        .setRename(rename);
        for (StaleCopy.Builder copy : next.getStaleCopiesBuilderList()) {
            if (copy.getNodeId().equals(rename.getNodeId())) {
                // Its expiry would delete the renamed data.
                copy.clearExpiresAt();
            }
        }
        transaction.put(Kind.VOLUME, next.build());
    }

    /** No command or loop removes a record while it is held. */
    private static VolumeRecord record(ClusterState state, String name) {
        return Objects.requireNonNull(state.volumes().get(name), name);
    }

    /** Lets the node begin, once no task uses either name. */
    static void begin(Transaction transaction, VolumeRename rename) {
        for (String name : List.of(rename.getFrom(), rename.getTo())) {
            VolumeRecord.Builder next = record(transaction.state(), name).toBuilder();
            next.getRenameBuilder().setPhase(Phase.RENAMING);
            transaction.put(Kind.VOLUME, next.build());
        }
    }

    /** Returns what the node has to do now for the record of an old name, or null. */
    public static @Nullable VolumeOperation operation(ClusterState state, VolumeRecord from) {
        VolumeRename rename = from.getRename();
        VolumeRecord to = state.volumes().get(rename.getTo());
        if (!isSource(from) || rename.getPhase() != Phase.RENAMING || to == null) {
            return null;
        }
        return VolumeOperation.newBuilder()
                .setId(rename.getId())
                .setNodeId(rename.getNodeId())
                .addVolumes(VolumeRecords.newClaim(from, List.of()))
                .addVolumes(VolumeRecords.newClaim(to, List.of()).toBuilder()
                        .setGeneration(VolumeCopies.nextGeneration(to)))
                .setRename(VolumeOperation.Rename.newBuilder()
                        .setKeptName(rename.getKeptName())
                        .putAllLabels(to.getLabelsMap()))
                .build();
    }

    public static void report(Transaction transaction, Instant now, VolumeRename rename, VolumeReport report) {
        ClusterState state = transaction.state();
        Node node = state.nodes().get(rename.getNodeId());
        if (report.getState() == VolumeReport.State.FAILED) {
            fail(transaction, rename, "node " + Nodes.name(state, rename.getNodeId()) + ": " + report.getError());
        } else if (report.getState() == VolumeReport.State.SUCCEEDED && node != null) {
            complete(transaction, now, rename, node);
        }
    }

    private static void complete(Transaction transaction, Instant now, VolumeRename rename, Node node) {
        ClusterState state = transaction.state();
        VolumeRecord from = record(state, rename.getFrom());
        VolumeRecord.Builder to =
                ended(VolumeRecords.withOwner(state, record(state, rename.getTo()), node, now), Phase.COMPLETED);
        if (to.getStack().isEmpty() && to.getName().startsWith(from.getStack() + "_")) {
            to.setStack(from.getStack());
        }
        // No snapshot under the new name has this data.
        transaction.put(Kind.VOLUME, to.clearLastBackup().clearBackupError().build());
        VolumeRecord.Builder left = ended(
                        VolumeCopies.withoutCopy(VolumeRecords.released(state, from, now), node.getId()),
                        Phase.COMPLETED)
                .clearBackupError();
        if (rename.hasSetAside()) {
            transaction.put(Kind.VOLUME, left.build());
            return;
        }
        transaction.put(Kind.VOLUME, left.setRenamedTo(rename.getTo()).build());
        MovedCheckpoints.follow(transaction, from, to.build());
    }

    public static void fail(Transaction transaction, VolumeRename rename, String error) {
        for (String name : List.of(rename.getFrom(), rename.getTo())) {
            VolumeRecord.Builder next = ended(record(transaction.state(), name), Phase.FAILED);
            next.getRenameBuilder().setError(error);
            transaction.put(Kind.VOLUME, next.build());
        }
        VolumeRecord to = record(transaction.state(), rename.getTo());
        boolean createdForIt =
                to.getGeneration() == 1 && to.getNodeId().isEmpty() && !to.getAmbiguous() && !to.hasRestored();
        if (createdForIt && !DataUsers.serviceNames(transaction.state()).containsKey(to.getName())) {
            transaction.remove(Kind.VOLUME, to.getName());
        }
    }

    private static VolumeRecord.Builder ended(VolumeRecord volume, Phase phase) {
        VolumeRecord.Builder next = Holds.release(volume, volume.getRename().getId()).toBuilder();
        next.getRenameBuilder().setPhase(phase);
        return next;
    }
}
