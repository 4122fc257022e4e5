package io.skep.control.deployment.update;

import io.skep.common.text.ShellWords;
import io.skep.control.model.LiveCopies;
import io.skep.control.model.Nodes;
import io.skep.store.ClusterState;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.NodeWork;
import io.skep.wire.StackUpdate.NodeWork.Copy;
import io.skep.wire.StackUpdate.Phase;
import io.skep.wire.VolumeRecord;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/** Describes safe updates, in the same words for the API, {@code skep status} and notifications. */
public final class UpdateText {
    private UpdateText() {}

    /** Returns what an update is doing, or how it ended. */
    public static String status(StackUpdate update) {
        String subject = subject(update);
        String failed = subject + (update.getCancelled() ? " was cancelled; " : " failed; ");
        return switch (update.getPhase()) {
            case WAITING, UNRECOGNIZED -> "waiting for " + update.getAwaited();
            case PREPARING ->
                LiveCopies.isInProgress(update)
                        ? "copying the volumes"
                        : update.getProtectsData() && update.getUndoes().isEmpty()
                                ? "pulling images and copying volumes while the stack runs"
                                : "pulling images";
            case STOPPING ->
                update.getProtectsData()
                        ? "stopping the stack"
                        : "stopping " + String.join(", ", update.getStoppedForCopyList());
            case COPYING -> "completing the copy of the volumes";
            case STARTING ->
                update.getProtectsData()
                        ? "starting the new version in isolation"
                        : "rolling out the new version"
                                + (update.getVolumesCount() == 0 ? ", without a copy of data" : "");
            case REVERTING -> "stopping the new version";
            case RESTORING -> "restoring the volumes";
            case RESTARTING -> "starting the previous version";
            case SUCCEEDED -> subject + " succeeded";
            case ROLLED_BACK ->
                failed
                        + (update.getProtectsData()
                                ? update.getNeighbourIdsCount() == 0
                                        ? "the previous version and its data were restored"
                                        : "the previous version and its volumes were restored, but not the data of other stacks"
                                : "its changes to the services were undone");
            case ABORTED -> failed + "nothing was changed";
            case FAILED -> failed + "its changes stay";
            case SUPERSEDED -> subject + " was superseded by another change to the stack";
            case ABANDONED -> subject + " was ended; the services and data stay as they were at that moment";
        };
    }

    public static String subject(StackUpdate update) {
        String origin = update.getRequest().getOrigin();
        return !update.getUndoes().isEmpty()
                ? "the rollback"
                : origin.isEmpty() ? "the update" : "the update to " + origin;
    }

    /** Returns the causes of an update's failure, what delays it, and where it kept replaced data. */
    public static List<String> details(ClusterState state, StackUpdate update) {
        List<String> lines = new ArrayList<>();
        if (!update.getError().isEmpty()) {
            lines.add(update.getError());
        }
        if (!update.getKeptReason().isEmpty()) {
            lines.add("it was not rolled back, because " + update.getKeptReason());
        }
        update.getKeptServicesList()
                .forEach(name -> lines.add("service " + name + " keeps its new image, which may have changed data"));
        if (!update.getRestartError().isEmpty()) {
            lines.add("the previous version is not healthy: " + update.getRestartError());
        }
        if (update.getPhase() == Phase.REVERTING || update.getPhase() == Phase.RESTORING) {
            lines.addAll(nodeProblems(state, update));
        }
        if (update.getPhase() == Phase.STARTING && !update.getAwaited().isEmpty()) {
            lines.add("waiting for " + update.getAwaited());
        }
        lines.addAll(ImagePulls.progress(state, update));
        lines.addAll(RestoreScope.describe(state, update));
        lines.addAll(update.getNotesList());
        replaced(update)
                .map(name -> "the replaced data is kept in " + keptPlace(state, update, name))
                .distinct()
                .forEach(lines::add);
        return lines;
    }

    /** Returns why nodes cannot do their work. */
    public static List<String> nodeProblems(ClusterState state, StackUpdate update) {
        List<String> problems = new ArrayList<>();
        for (NodeWork work : update.getNodesList()) {
            String node = "node " + Nodes.name(state, work.getNodeId());
            if (!work.getError().isEmpty()) {
                problems.add(node + ": " + work.getError());
            } else if (work.getVolumesCount() > 0
                    && work.getCopy() != Copy.RESTORED
                    && UpdateRecords.isLost(state, work)) {
                problems.add(node + " is down");
            }
        }
        return problems;
    }

    /** Returns the names of the volumes with the data that a restore replaced. */
    public static List<String> keptVolumes(ClusterState state, StackUpdate update) {
        return replaced(update)
                .filter(name -> hostPath(state, name).isEmpty())
                .map(name -> KeptCopies.keptName(update, name))
                .toList();
    }

    private static Stream<String> replaced(StackUpdate update) {
        return update.getKeptSuffix().isEmpty()
                        || update.getPhase() == Phase.RESTORING
                        || update.getPhase() == Phase.ABANDONED
                ? Stream.empty()
                : update.getVolumesList().stream()
                        .filter(name -> !update.getUnrestoredVolumesList().contains(name));
    }

    /** A host path inside another is set aside with that. */
    private static String keptPlace(ClusterState state, StackUpdate update, String name) {
        String path = hostPath(state, name) + "/";
        return replaced(update)
                .map(other -> hostPath(state, other))
                .filter(outer -> !outer.isEmpty() && path.startsWith(outer + "/"))
                .min(Comparator.naturalOrder())
                .map(outer -> outer + update.getKeptSuffix() + ", or inside " + outer + " if that is a mount point")
                .orElseGet(() -> "volume " + KeptCopies.keptName(update, name));
    }

    private static String hostPath(ClusterState state, String name) {
        VolumeRecord volume = state.volumes().get(name);
        return volume == null ? "" : volume.getHostPath();
    }

    /** Returns one line of advice on a failed update, and possibly a command on a second line. */
    public static String fix(ClusterState state, StackUpdate update) {
        return state.services().byName(update.getFailedService()) == null
                ? "fix the cause and deploy again"
                : "read the log, fix the cause and deploy again\ndocker service logs " + update.getFailedService();
    }

    public static String rollbackCommand(StackUpdate update) {
        return "skep stack rollback " + ShellWords.quote(update.getStack());
    }
}
