package io.skep.agent;

import io.skep.wire.LogSubscriptionOptions;
import io.skep.wire.PluginDescription;
import io.skep.wire.Task;
import java.util.List;

/** Base class for test executors: no drivers, no logs and nothing to clean up. */
abstract class SilentExecutor implements Executor {
    @Override
    public Runnable logs(Task task, LogSubscriptionOptions options, LogSink sink) {
        sink.ended();
        return () -> {};
    }

    @Override
    public List<PluginDescription> drivers() {
        return List.of();
    }

    @Override
    public void enter(NodeAddresses addresses, NetworkPlaces places, ManagerDoor managers) {
        // Nobody reaches a fake.
    }

    @Override
    public void networking(ClusterNetworking networking) {
        // A fake is in no network.
    }

    @Override
    public void removeAll() {
        // Nothing of a fake is left.
    }

    @Override
    public String unavailable() {
        return "";
    }
}
