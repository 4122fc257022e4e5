package io.skep.agent;

import io.skep.agent.exec.ClusterNetworkConfig;
import io.skep.agent.exec.NetworkAttacher;
import io.skep.agent.exec.NodeAddresses;
import io.skep.agent.exec.TaskExecutor;
import io.skep.agent.exec.TaskLogSink;
import io.skep.agent.transport.ManagerConnector;
import io.skep.wire.LogSubscriptionOptions;
import io.skep.wire.PluginDescription;
import io.skep.wire.Task;
import java.util.List;

/** Base class for test executors: no drivers, no logs and nothing to clean up. */
public abstract class BaseTestExecutor implements TaskExecutor {
    @Override
    public Runnable logs(Task task, LogSubscriptionOptions options, TaskLogSink sink) {
        sink.onEnd();
        return () -> {};
    }

    @Override
    public List<PluginDescription> drivers() {
        return List.of();
    }

    @Override
    public void configureNode(NodeAddresses addresses, NetworkAttacher places, ManagerConnector managers) {
        // A fake needs no address.
    }

    @Override
    public void setNetworkConfig(ClusterNetworkConfig networking) {
        // A fake joins no network.
    }

    @Override
    public void removeAll() {
        // A fake has nothing to clean up.
    }

    @Override
    public String unavailableReason() {
        return "";
    }
}
