package io.skep.control.data.activity;

import com.google.protobuf.Message;
import io.skep.common.text.HumanDuration;
import io.skep.control.model.Loop;
import io.skep.control.model.Nodes;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.Task;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Lets an operation continue once its tasks have stopped, and undoes one whose node is lost or whose step takes too
 * long. That releases its holds, so no crash or hang leaves an app stopped.
 */
public final class ActivitySupervisor implements Loop {
    /**
     * Finds one kind of operation.
     *
     * @param operation returns the unfinished operation that an object drives, or null
     */
    public record Source<T extends Message>(Kind<T> kind, Function<T, @Nullable SupervisedOperation> operation) {
        private @Nullable SupervisedOperation find(ClusterState state, String id) {
            T object = state.table(kind).get(id);
            return object == null ? null : operation.apply(object);
        }

        private Stream<String> ids(ClusterState state) {
            return state.table(kind).values().stream().map(kind::id);
        }
    }

    private record Key(Source<?> source, String objectId) {}

    private record Position(Object value, Instant firstSeen) {}

    private final List<Source<?>> sources;
    private final Set<Key> active = new LinkedHashSet<>();
    private final Map<Key, Position> positions = new HashMap<>();
    private boolean changed;
    private boolean awaitsTasks;
    private @Nullable Instant wake;

    public ActivitySupervisor(ClusterState state, List<Source<?>> sources) {
        this.sources = List.copyOf(sources);
        sources.forEach(source -> source.ids(state).sorted().forEach(id -> track(state, source, id)));
    }

    private void track(ClusterState state, Source<?> source, String id) {
        Key key = new Key(source, id);
        if (source.find(state, id) != null) {
            active.add(key);
            changed = true;
        } else if (active.remove(key)) {
            positions.remove(key);
            changed = true;
        }
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        if (event.object() instanceof Task task) {
            changed |= awaitsTasks && task.getVolumeClaimsCount() > 0;
            return;
        }
        changed |= !active.isEmpty();
        for (Source<?> source : sources) {
            if (source.kind() == event.kind()) {
                track(state, source, event.id());
            }
        }
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        if (!changed && (wake == null || wake.isAfter(now))) {
            return;
        }
        changed = false;
        awaitsTasks = false;
        wake = null;
        for (Key key : active) {
            if (transaction.isFull()) {
                changed = true;
                return;
            }
            SupervisedOperation operation = key.source().find(transaction.state(), key.objectId());
            if (operation != null) {
                supervise(transaction, now, key, operation);
            }
        }
    }

    private void supervise(Transaction transaction, Instant now, Key key, SupervisedOperation operation) {
        ClusterState state = transaction.state();
        SupervisedStep step = operation.step(state);
        String obstacle = operation.obstacle(state);
        String loss = loss(state, step.nodeIds());
        Duration limit = step.limit(state);
        awaitsTasks |= step.awaitsTasks();
        if (obstacle != null) {
            operation.undo(transaction, now, obstacle);
        } else if (loss != null) {
            operation.nodeLost(transaction, now, loss);
        } else if (step.haveTasksStopped(state)) {
            operation.tasksStopped(transaction, now);
        } else if (limit == null) {
            positions.remove(key);
        } else if (isDue(start(key, step, now).plus(limit), now)) {
            operation.undo(transaction, now, step.name() + " took more than " + HumanDuration.format(limit));
        }
    }

    /** Returns what has happened to the first of these nodes that is lost, or null. */
    public static @Nullable String loss(ClusterState state, List<String> nodeIds) {
        for (String id : nodeIds) {
            Node node = state.nodes().get(id);
            if (node == null) {
                return "its node was removed from the swarm";
            } else if (Nodes.isDown(node)) {
                return "node " + DisplayFormat.name(node) + " is down";
            }
        }
        return null;
    }

    private Instant start(Key key, SupervisedStep step, Instant now) {
        Position position = positions.get(key);
        if (position == null || !position.value().equals(step.position())) {
            position = new Position(step.position(), now);
            positions.put(key, position);
        }
        return step.start(position.firstSeen());
    }

    private boolean isDue(Instant deadline, Instant now) {
        if (deadline.isAfter(now) && (wake == null || deadline.isBefore(wake))) {
            wake = deadline;
        }
        return !deadline.isAfter(now);
    }

    @Override
    public @Nullable Instant nextWake() {
        return wake;
    }
}
