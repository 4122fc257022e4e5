package io.skep.control.model;

import io.skep.common.text.ControlCharacters;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.NodeWork;
import io.skep.wire.StackUpdateOrBuilder;
import io.skep.wire.VolumeClaim;
import java.util.List;
import java.util.Map;

/** The records of live copies, which plain deployments take of a running stack's data. */
public final class LiveCopies {
    private static final int UNCOPIED_MAX = 20;
    private static final int REASON_LENGTH_MAX = 500;

    private LiveCopies() {}

    /** Returns whether an entry of the history only takes a copy, before a one-off task runs a new image. */
    public static boolean isForRun(StackUpdateOrBuilder update) {
        return !update.getRequest().getCopyBeforeImage().isEmpty();
    }

    public static boolean isInProgress(StackUpdate update) {
        return update.getLiveCopy()
                && update.getRequest().getPlain()
                && update.getPhaseValue() <= StackUpdate.Phase.COPYING_VALUE;
    }

    /** Returns the name by which the owner knows the data. */
    public static String place(VolumeClaim claim) {
        return claim.getHostPath().isEmpty() ? claim.getName() : claim.getHostPath();
    }

    public static void noteUncopied(StackUpdate.Builder update, String place, String reason) {
        if (update.getUncopiedCount() < UNCOPIED_MAX
                && !update.getUncopiedList().contains(place)) {
            update.addUncopied(place)
                    .addNotes("WARNING: " + place + " is not copied: "
                            + ControlCharacters.escape(
                                    reason.substring(0, Math.min(reason.length(), REASON_LENGTH_MAX))));
        }
    }

    /**
     * Returns an update in which one node tries again without some of its volumes.
     *
     * @param reasons by the names of those volumes
     */
    public static StackUpdate without(StackUpdate update, int workIndex, Map<String, String> reasons) {
        StackUpdate.Builder next = update.toBuilder();
        NodeWork.Builder work = next.getNodesBuilder(workIndex).clearVolumes().clearCopy();
        work.setAttempt(work.getAttempt() + 1);
        for (VolumeClaim claim : update.getNodes(workIndex).getVolumesList()) {
            String reason = reasons.get(claim.getName());
            if (reason == null) {
                work.addVolumes(claim);
            } else {
                noteUncopied(next, place(claim), reason);
            }
        }
        if (work.getVolumesCount() == 0) {
            next.removeNodes(workIndex);
        }
        List<String> names = next.getNodesList().stream()
                .flatMap(each -> each.getVolumesList().stream())
                .map(VolumeClaim::getName)
                .toList();
        return next.clearVolumes().addAllVolumes(names).build();
    }
}
