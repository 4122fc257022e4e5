package io.skep.agent.exec;

import io.skep.apitypes.finding.WaitingReason;
import io.skep.wire.Task;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeRecord;
import java.util.List;

/** The rules by which a node checks its copy of a pinned volume before it starts a task. */
public final class VolumeClaims {
    private VolumeClaims() {}

    /** Returns a task's claims on a generation of a pinned volume. Bind mounts have no generation and are excluded. */
    public static List<VolumeClaim> pinned(Task task) {
        return task.getVolumeClaimsCount() == 0
                ? List.of()
                : task.getVolumeClaimsList().stream()
                        .filter(claim -> claim.getKind() == VolumeRecord.Kind.PINNED
                                && claim.getGeneration() != 0
                                && claim.getHostPath().isEmpty())
                        .toList();
    }

    /**
     * Checks that a task may start on this node's copy of a volume.
     *
     * @param exists whether the node has the volume
     * @param generation the generation that the copy is marked with for the claim's record, or 0
     * @throws TaskFailure a waiting one, because only an administrator can decide what to use instead
     */
    public static void require(VolumeClaim claim, boolean exists, long generation) throws TaskFailure {
        String name = claim.getName();
        if (!exists && claim.getData() != VolumeRecord.Data.NEW) {
            throw TaskFailure.waiting(
                    WaitingReason.VOLUME_MISSING,
                    "pinned volume " + name + " is missing on this node; put it back, restore a"
                            + " backup if it has one, or start empty with \"skep volume release " + name + "\"");
        }
        if (exists
                && generation != 0
                && generation != claim.getGeneration()
                && claim.getData() != VolumeRecord.Data.ADOPTED) {
            throw TaskFailure.waiting(
                    WaitingReason.VOLUME_GENERATION,
                    "this node has generation " + generation + " of volume " + name
                            + ", and the task needs generation " + claim.getGeneration() + "; use this copy with"
                            + " \"skep volume adopt " + name + " --node NODE\", or restore a backup if it has one");
        }
    }
}
