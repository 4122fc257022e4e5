package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.common.text.HumanDuration;
import io.skep.common.text.ShellWords;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Task;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.Comparator;

/** Explains the tasks that run until their replacement on another node does. */
final class HandoverExplainer {
    private HandoverExplainer() {}

    static boolean isLeaving(Task task) {
        return task.hasHandover() && TaskStates.isServing(task);
    }

    static void add(ClusterState visible, Collection<Task> tasks, Instant now, FindingCollector findings) {
        tasks.stream()
                .filter(HandoverExplainer::isLeaving)
                .sorted(Comparator.comparing(DisplayFormat::name))
                .forEach(task -> findings.add(DisplayFormat.name(task), diagnosis(visible, task, now)));
    }

    private static Finding diagnosis(ClusterState visible, Task task, Instant now) {
        String node = Nodes.name(visible, task.getNodeId());
        if (!TaskStates.outlastsDrain(task)) {
            return Finding.of(
                    FindingCode.TASK_REBALANCING,
                    "a rebalance is moving it from node " + node,
                    new Hint("cancel the rebalance", "skep node rebalance --cancel"));
        }
        Duration left =
                Duration.between(now, ProtoTimes.instant(task.getHandover().getDeadline()));
        return Finding.of(
                FindingCode.TASK_DRAINING,
                "runs on the drained node " + node + " until its replacement does, for at most "
                        + HumanDuration.format(left) + " more",
                new Hint("end the drain", "skep node resume " + ShellWords.quote(node)));
    }
}
