package io.skep.agent.task;

import io.skep.agent.exec.ClusterNetworkConfig;
import io.skep.agent.exec.TaskLogSink;
import io.skep.agent.exec.VolumeOperator;
import io.skep.wire.Config;
import io.skep.wire.LogSelector;
import io.skep.wire.LogSubscriptionOptions;
import io.skep.wire.NodeDescription;
import io.skep.wire.Secret;
import io.skep.wire.Task;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ScheduledExecutorService;

/**
 * Runs the tasks assigned to a node. Called on the agent's serial executor in assignment order, so methods must not
 * block.
 */
public interface TaskRunner {
    /** Returns the reason, in ASCII, why this node cannot run tasks, or an empty string if it can. */
    String unavailableReason();

    /**
     * Resumes the stored tasks. Called once when the agent starts, before tasks are assigned.
     *
     * @param serial the executor of all other calls; the runner may submit its own steps to it
     */
    default void start(ScheduledExecutorService serial) {
        // There are no stored tasks.
    }

    /** Adds the tasks that managers may consider running although their containers did not survive a restart. */
    default void describeRecovery(NodeDescription.Builder description) {
        // There are no stored tasks.
    }

    /** Sets the listener that is called when the result of {@link #describeRecovery} may have changed. */
    default void setRecoveryListener(Runnable listener) {
        // There are no stored tasks.
    }

    /** Replaces the secrets and configs available to the tasks of this node. */
    void setDependencies(List<Secret> secrets, List<Config> configs);

    /** Replaces the cluster network configuration. */
    default void setNetworkConfig(ClusterNetworkConfig networking) {
        // A runner without containers joins no network.
    }

    /** Returns the operator for this node's volumes. Called once. */
    default VolumeOperator volumeOperator() {
        return VolumeOperator.NONE;
    }

    /** Assigns a task or updates its assignment. Its desired state never decreases. */
    void assign(Task task, StatusReporter reporter);

    /** Stops an unassigned task and removes its resources. */
    void remove(String taskId);

    /**
     * Reads the logs of the selected tasks on this node.
     *
     * @param sink is always notified of the end, also after cancellation
     * @return cancels the read; may be called at any time on the serial executor
     */
    default Runnable logs(LogSelector selector, LogSubscriptionOptions options, TaskLogSink sink) {
        // Otherwise the subscriber would wait forever.
        sink.onEnd();
        return () -> {};
    }

    /** Removes all tasks, including resumed ones, that are missing from a complete assignment. */
    default void retain(Set<String> taskIds) {
        // There are no stored tasks.
    }
}
