package io.skep.control.service.balance;

import io.skep.control.data.volume.MountStorage;
import io.skep.wire.Task;
import java.util.List;
import java.util.Set;

/**
 * What a drain of a node would do to its tasks and their data. The targets are a forecast: the scheduler decides when
 * the drain happens.
 */
public record DrainPreview(List<TaskOutcome> tasks, List<DataOutcome> data, List<String> warnings) {
    /** What happens to a task. */
    public enum Action {
        /** Its replacement runs before it stops. */
        START_FIRST,
        STOP_FIRST,
        /** It runs until its pinned volumes have been copied, and then starts on their new node. */
        WITH_VOLUMES,
        /** It is not replaced. */
        STOP,
        /** No node can run its replacement. */
        PENDING
    }

    /** The outcome for a task. The target is the node of its replacement, or the empty string. */
    public record TaskOutcome(Task task, Action action, String targetId, String reason) {}

    /** The outcome for a volume or bind mount. The target is empty if the data stays or is not on any node. */
    public record DataOutcome(MountStorage data, boolean moves, String targetId, String reason, Set<String> services) {}
}
