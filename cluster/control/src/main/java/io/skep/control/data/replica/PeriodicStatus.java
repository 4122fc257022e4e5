package io.skep.control.data.replica;

import io.skep.common.text.ByteSizes;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.Nodes;
import io.skep.store.ClusterState;
import io.skep.wire.PeriodicPass;
import io.skep.wire.PeriodicSetState;
import io.skep.wire.VolumeRecord;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Describes the periodic copies of a volume for owners. */
public final class PeriodicStatus {
    private PeriodicStatus() {}

    /** Returns what the cluster is doing about a volume's copies, or why it cannot. Reads all volume records. */
    public static String describe(ClusterState state, VolumeRecord volume) {
        PeriodicSetState shared = PeriodicCopies.set(volume);
        String standby = Nodes.name(state, PeriodicCopies.standbyId(volume));
        if (!volume.getPeriodic().hasSet()) {
            return PeriodicCopies.isWanted(volume) ? "waiting for its first task" : "not replicated";
        } else if (shared.hasTakeover()) {
            return (PeriodicCopies.isInstalling(volume)
                            ? "installing the copy on " + standby
                            : "failing over to " + standby + " once the tasks on "
                                    + VolumeRecords.ownerName(state, volume) + " have stopped")
                    + (shared.getError().isEmpty() ? "" : "; the last attempt failed: " + shared.getError());
        }
        String next = nextPass(state, PeriodicSet.recorded(state, volume));
        return PeriodicCopies.hasCopy(volume)
                ? "standby " + standby + " has a copy from " + PeriodicCopies.time(PeriodicCopies.copy(volume))
                        + (next == null ? "" : "; " + next)
                : Objects.requireNonNullElse(next, "waiting for its first copy to standby " + standby);
    }

    private static @Nullable String nextPass(ClusterState state, PeriodicSet set) {
        PeriodicSetState shared = set.shared();
        PeriodicPass pass = set.pass();
        if (!shared.hasTarget()) {
            return "no node can be its standby" + (shared.getError().isEmpty() ? "" : " (" + shared.getError() + ")");
        } else if (pass != null && (shared.getError().isEmpty() || pass.getBytes() > 0)) {
            return "copying to "
                    + Nodes.name(state, shared.getTarget().getNodeId())
                    + (pass.getTotalBytes() == 0
                            ? ""
                            : ": " + ByteSizes.format(pass.getBytes()) + " of "
                                    + ByteSizes.format(Math.max(pass.getBytes(), pass.getTotalBytes())));
        }
        String blocker = PeriodicPasses.blocker(state, set);
        if (shared.getError().isEmpty()) {
            return blocker == null ? null : "waiting for " + blocker;
        }
        return (blocker == null ? "" : "waiting for " + blocker + "; ") + "the last attempt failed: "
                + shared.getError();
    }
}
