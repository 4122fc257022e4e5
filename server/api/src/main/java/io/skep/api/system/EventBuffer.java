package io.skep.api.system;

import com.google.protobuf.Timestamp;
import io.skep.common.EngineEvent;
import io.skep.common.Times;
import io.skep.manager.ClusterAccess;
import io.skep.store.Commit;
import io.skep.store.Event;
import io.skep.wire.Task;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the last {@value #HISTORY_MAX} cluster and engine events and delivers new ones to listeners.
 *
 * <p>It watches the cluster that this node currently manages; a node can leave one cluster and join another. Changes
 * that a manager receives through a snapshot produce no events. A listener that falls {@value #BACKLOG_MAX} events
 * behind is disconnected. Thread-safe.
 */
public final class EventBuffer implements AutoCloseable {
    static final int HISTORY_MAX = 256;
    static final int BACKLOG_MAX = 1024;

    private static final Logger LOG = LoggerFactory.getLogger(EventBuffer.class);

    private final Object lock = new Object();
    private final Deque<EventMessage> past = new ArrayDeque<>();
    private final Set<Listener> listeners = new LinkedHashSet<>();
    private @Nullable ClusterAccess followed;
    private @Nullable AutoCloseable watch;
    private volatile long followersOfTasks;

    /** Switches to watching the given cluster; null stops watching. */
    public void follow(@Nullable ClusterAccess cluster) {
        AutoCloseable former;
        synchronized (lock) {
            if (Objects.equals(followed, cluster)) {
                return;
            }
            former = watch;
            followed = cluster;
            watch = cluster == null ? null : cluster.watch(this::add);
        }
        end(former);
    }

    private static void end(@Nullable AutoCloseable watch) {
        if (watch != null) {
            try {
                watch.close();
            } catch (Exception e) {
                LOG.warn("api: failed to close the cluster event watch", e);
            }
        }
    }

    private void add(Commit commit) {
        List<EventMessage> messages = new ArrayList<>();
        boolean tellsTasks = followersOfTasks > 0;
        for (Event<?> event : commit.events()) {
            if (!tellsTasks && event.object() instanceof Task) {
                continue;
            }
            EventMessage message = EventMessage.of(event, Times.of(Instant.now()));
            if (message != null) {
                messages.add(message);
            }
        }
        if (messages.isEmpty()) {
            return;
        }
        publish(messages);
    }

    /** Publishes an event of the local engine. */
    public void add(EngineEvent event) {
        publish(List.of(EventMessage.of(event)));
    }

    private void publish(List<EventMessage> messages) {
        synchronized (lock) {
            for (EventMessage message : messages) {
                boolean ofTask = message.type().equals(EventMessage.TASK);
                if (!ofTask) {
                    past.addLast(message);
                    if (past.size() > HISTORY_MAX) {
                        past.removeFirst();
                    }
                }
                listeners.stream()
                        .filter(listener -> listener.followsTasks || !ofTask)
                        .forEach(listener -> listener.add(message));
            }
        }
    }

    /**
     * Subscribes to new events. The listener also gets a snapshot of the history.
     *
     * @param followsTasks whether to receive task events, which are the most frequent and are not kept in the history
     */
    Listener listen(boolean followsTasks) {
        synchronized (lock) {
            Listener listener = new Listener(List.copyOf(past), followsTasks);
            listeners.add(listener);
            countFollowers();
            return listener;
        }
    }

    private void countFollowers() {
        followersOfTasks =
                listeners.stream().filter(listener -> listener.followsTasks).count();
    }

    public int listenerCount() {
        synchronized (lock) {
            return listeners.size();
        }
    }

    @Override
    public void close() {
        follow(null);
        List<Listener> open;
        synchronized (lock) {
            open = List.copyOf(listeners);
        }
        open.forEach(Listener::end);
    }

    /** A subscription that receives events in order. */
    final class Listener implements AutoCloseable {
        private static final EventMessage END =
                new EventMessage("", "", "", Map.of(), Timestamp.getDefaultInstance(), "", Map.of());

        private final BlockingQueue<EventMessage> queue = new LinkedBlockingQueue<>(BACKLOG_MAX);
        private final List<EventMessage> past;

        private final boolean followsTasks;

        private Listener(List<EventMessage> past, boolean followsTasks) {
            this.past = past;
            this.followsTasks = followsTasks;
        }

        /** Returns the events published before this subscription. */
        List<EventMessage> history() {
            return past;
        }

        private void add(EventMessage message) {
            if (!queue.offer(message)) {
                LOG.warn("api: closing event stream: the client is {} events behind", BACKLOG_MAX);
                end();
            }
        }

        /** Drops the queued events and ends the subscription immediately. */
        void end() {
            queue.clear();
            if (!queue.offer(END)) {
                LOG.debug("api: events arrived while an event stream was closing");
            }
        }

        /** Returns the next message, or null at the end or after the given time. */
        @Nullable
        EventMessage next(long waitMillis) throws InterruptedException {
            EventMessage message = queue.poll(waitMillis, TimeUnit.MILLISECONDS);
            return END.equals(message) ? null : message;
        }

        @Override
        public void close() {
            synchronized (lock) {
                listeners.remove(this);
                countFollowers();
            }
        }
    }
}
