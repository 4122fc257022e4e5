package io.skep.agent.exec;

import io.skep.agent.transport.ManagerConnector;
import io.skep.apitypes.backup.SurvivorStatus.KeptCopy;
import io.skep.wire.Config;
import io.skep.wire.LogSubscriptionOptions;
import io.skep.wire.NodeDescription;
import io.skep.wire.NodeDevices;
import io.skep.wire.PluginDescription;
import io.skep.wire.Secret;
import io.skep.wire.StackClaims;
import io.skep.wire.StandbyCheck;
import io.skep.wire.StandbyDuty;
import io.skep.wire.Task;
import java.io.IOException;
import java.net.InetAddress;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * Runs tasks as containers, like SwarmKit's {@code exec.Executor}. Called on the agent's serial executor, so methods
 * must not block.
 *
 * <p>Containers outlive the agent: after a restart, the agent requests the controllers of its tasks again.
 */
public interface TaskExecutor {
    /** Returns the reason, in ASCII, why this node cannot run tasks, or an empty string if it can. */
    String unavailableReason();

    /** Returns the log, network and volume drivers available to tasks. */
    List<PluginDescription> drivers();

    /** Returns the devices that tasks can use. */
    default NodeDevices devices() {
        return NodeDevices.getDefaultInstance();
    }

    /** Adds the projects that run here as standalone containers. Never waits. */
    default void describeProjects(NodeDescription.Builder description) {}

    /** Replaces the data that Docker Compose must leave to stacks. A change is written to disk. */
    default void setStackClaims(StackClaims claims) {}

    /** Takes the answer to whether another machine has replaced this manager: why nothing may start, if one has. */
    default void setReplaced(Optional<String> reason) {}

    /** Replaces the services that this node has to be ready to start. */
    default void setStandbyDuties(List<StandbyDuty> duties) {}

    /** Returns the latest results for those duties. */
    default List<StandbyCheck> standbyChecks() {
        return List.of();
    }

    /**
     * Sets the one listener that is called, on any thread, when the executor's part of the node's description has
     * changed.
     */
    default void setDescriptionListener(Runnable listener) {}

    /** Adds the node's images and its support for replication. Never waits; a change calls that listener too. */
    default void describeStorage(NodeDescription.Builder description, InetAddress advertisedAddress) {}

    /** Sets the one listener that is called, on any thread and every few seconds, while the runtime does not work. */
    default void setOutageListener(Consumer<RuntimeOutage> listener) {}

    /**
     * Sets this node's addresses and its access to managers; called again when the addresses change. The node joins no
     * cluster network before the first call.
     *
     * @param places attaches standalone containers to swarm networks
     * @param managers connects to managers for all other requests
     */
    void configureNode(NodeAddresses addresses, NetworkAttacher places, ManagerConnector managers);

    /** Replaces the secrets and configs available to the tasks of this node. */
    void setDependencies(List<Secret> secrets, List<Config> configs);

    /** Replaces the cluster network configuration. After a restart, the stored one is set before any task. */
    void setNetworkConfig(ClusterNetworkConfig networking);

    /**
     * Creates the controller of a task without starting anything. The task may be new, running or partly removed.
     *
     * @throws TaskFailure if this node cannot run such a task
     */
    TaskController controller(Task task) throws TaskFailure;

    /**
     * Reads a task's log; a missing or unreadable log is empty. With {@code follow}, waits for a task that has not
     * started and reads from its first line.
     *
     * @param sink is always notified of the end, also after cancellation
     * @return cancels the read; may be called at any time
     */
    Runnable logs(Task task, LogSubscriptionOptions options, TaskLogSink sink);

    /** Finds out which of these tasks have a running container. */
    default CompletableFuture<Set<String>> findRunning(Set<String> taskIds) {
        return CompletableFuture.completedFuture(taskIds);
    }

    /** Returns the operator for this node's volumes. */
    default VolumeOperator volumeOperator() {
        return VolumeOperator.NONE;
    }

    /** Lists the periodic copies that this node keeps as a standby. Blocks. */
    default List<KeptCopy> keptCopies() throws IOException {
        return List.of();
    }

    /** Removes all task resources after the node has left its swarm. Blocks until done. */
    void removeAll() throws IOException, InterruptedException;
}
