package io.skep.notify;

import io.skep.common.LeaderJob;
import io.skep.common.SteadyClock;
import io.skep.control.model.CommandException;
import io.skep.manager.ClusterAccess;
import io.skep.store.ClusterState;
import io.skep.wire.NotificationChannel;
import java.time.Duration;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs a thread per channel on each manager, so that a slow channel delays no other. Thread-safe. */
public final class NotificationRunner implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(NotificationRunner.class);
    private static final Duration AFTER_INTERRUPTION = Duration.ofSeconds(2);

    private record Running(LeaderJob job, ChannelWorker worker) {}

    private final Map<String, Running> channels = new HashMap<>();
    private final NotificationSender sender;
    private @Nullable ClusterAccess current;

    public NotificationRunner(NotificationSender sender) {
        this.sender = sender;
    }

    /**
     * Starts and stops the threads. Does not block.
     *
     * @param cluster null unless this node is a manager
     */
    public synchronized void check(@Nullable ClusterAccess cluster, Supplier<String> nodeId) {
        if (!Objects.equals(cluster, current)) {
            close();
            current = cluster;
        }
        if (cluster == null) {
            return;
        }
        ClusterState state = cluster.localState();
        for (String name : List.copyOf(channels.keySet())) {
            if (state.notificationChannels().get(name) == null) {
                Objects.requireNonNull(channels.remove(name)).job().cancel();
            }
        }
        for (NotificationChannel channel : state.notificationChannels().values()) {
            Running running = channels.computeIfAbsent(channel.getId(), name -> create(cluster, nodeId.get(), name));
            running.job().start(running.worker()::run);
        }
    }

    private Running create(ClusterAccess cluster, String nodeId, String name) {
        InstantSource clock = new SteadyClock(cluster::now);
        LeaderJob job = new LeaderJob(
                "notify",
                AFTER_INTERRUPTION,
                clock,
                e -> LOG.warn(
                        "notifications: channel {} interrupted, retrying: {}",
                        name,
                        e.getMessage(),
                        e instanceof CommandException ? null : e));
        return new Running(job, new ChannelWorker(cluster, nodeId, name, sender::send, clock));
    }

    @Override
    public synchronized void close() {
        channels.values().forEach(running -> running.job().cancel());
        channels.clear();
    }
}
