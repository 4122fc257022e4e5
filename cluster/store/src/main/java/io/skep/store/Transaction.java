package io.skep.store;

import com.google.protobuf.Message;
import com.google.protobuf.Timestamp;
import io.skep.common.SupportedReleases;
import io.skep.wire.Cluster;
import io.skep.wire.CommandResult;
import io.skep.wire.LogChange;
import io.skep.wire.LogTransaction;
import io.skep.wire.Meta;
import io.skep.wire.Removal;
import io.skep.wire.RequestOutcome;
import io.skep.wire.Task;
import io.skep.wire.TaskChange;
import io.skep.wire.Version;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A set of changes to the state that become visible atomically.
 *
 * <p>The leader builds one, and followers replay it from the log. Both stamp versions and times here, so these are
 * never sent. It reads its own writes through {@link #state()}. Not thread-safe.
 *
 * <p>Control loops may write an object several times; the log contains only its net change against the base state.
 * Tasks come last, because they omit fields that equal those of their updated service.
 */
public final class Transaction {
    private final Timestamp at;
    private final long version;
    private final ClusterState base;
    /** The metadata shared by all objects created in this transaction. */
    private final Meta madeNow;

    private ClusterState state;
    private final List<Event<?>> events = new ArrayList<>();
    private final List<RequestOutcome> outcomes = new ArrayList<>();
    private int fullAt = Integer.MAX_VALUE;
    /** Like {@code committed}, computed lazily and invalidated by each change. */
    private @Nullable NetChanges outcome;

    private @Nullable ClusterState committed;

    /**
     * Begins a transaction.
     *
     * @param base the state to change
     * @param at the time that changed objects are stamped with
     */
    public Transaction(ClusterState base, Instant at) {
        this(
                base,
                Timestamp.newBuilder()
                        .setSeconds(at.getEpochSecond())
                        .setNanos(at.getNano())
                        .build());
    }

    Transaction(ClusterState base, Timestamp at) {
        this.at = at;
        this.base = base;
        this.state = base;
        this.version = base.version() + 1;
        this.madeNow = Meta.newBuilder()
                .setVersion(Version.newBuilder().setIndex(version))
                .setCreatedAt(at)
                .setUpdatedAt(at)
                .build();
    }

    /** Returns the state with the changes made so far; its version is still that of the base. */
    public ClusterState state() {
        return state;
    }

    /** Returns the version that changed objects carry, and the state after {@link #commit()}. */
    public long version() {
        return version;
    }

    /** Returns what was changed so far, in order. An object that is written twice appears twice. */
    public List<Event<?>> events() {
        return Collections.unmodifiableList(events);
    }

    /** Sets how many more changes fit before {@link #isFull()}. The limit is advisory: bulk writers check it. */
    public void setChangeBudget(int changes) {
        fullAt = events.size() + changes;
    }

    /** Returns whether further changes should wait for a later transaction. */
    public boolean isFull() {
        return events.size() >= fullAt;
    }

    public boolean isEmpty() {
        return events.isEmpty() && outcomes.isEmpty();
    }

    /**
     * Creates or replaces an object, overwriting its metadata.
     *
     * @return the stored object
     */
    public <T extends Message> T put(Kind<T> kind, T object) {
        String id = kind.id(object);
        if (id.isEmpty()) {
            throw new IllegalArgumentException("a " + kind + " requires an ID");
        }
        return apply(kind, state.table(kind).get(id), object);
    }

    /** Removes an object if it exists. */
    public <T extends Message> void remove(Kind<T> kind, String id) {
        T before = state.table(kind).get(id);
        if (before == null) {
            return;
        }
        changed();
        state = state.with(kind, id, null);
        events.add(new Event<>(kind, before, null));
    }

    /** Records the result of a request, so that a retry has no second effect. */
    public void recordResult(String requestId, CommandResult result) {
        outcomes.add(RequestOutcome.newBuilder()
                .setRequestId(requestId)
                .setResult(result)
                .build());
        changed();
        state = state.withCommandResult(requestId, result);
    }

    /** Returns a point to which {@link #rollBack} can return. */
    public Savepoint savepoint() {
        return new Savepoint(state, events.size(), outcomes.size());
    }

    /** Discards all changes made since the savepoint. */
    public void rollBack(Savepoint savepoint) {
        changed();
        state = savepoint.state;
        events.subList(savepoint.events, events.size()).clear();
        outcomes.subList(savepoint.outcomes, outcomes.size()).clear();
    }

    /** Returns the state after this transaction, the same object each time unless something changed in between. */
    public ClusterState commit() {
        ClusterState known = committed;
        if (known == null) {
            known = state.withVersion(version);
            committed = known;
        }
        return known;
    }

    /** Returns the net changes against the base state: the same events that followers get by replaying the log. */
    Commit toCommit() {
        NetChanges outcome = netChanges();
        List<Event<?>> all = new ArrayList<>(outcome.others);
        all.addAll(outcome.tasks);
        return new Commit(base, commit(), all, false);
    }

    /** Returns the changes as followers apply them. */
    public LogTransaction toLog() {
        NetChanges outcome = netChanges();
        LogTransaction.Builder log = LogTransaction.newBuilder().addAllOutcomes(outcomes);
        for (Event<?> event : outcome.others) {
            Event<Cluster> cluster = event.as(Kind.CLUSTER);
            if (cluster != null) {
                int level = FeatureLevel.recorded(cluster.after());
                if (level >= FeatureLevel.FIRST_MARKED && level > FeatureLevel.recorded(cluster.before())) {
                    log.addChanges(LogChange.newBuilder().setFeatureLevel(level));
                }
            }
            log.addChanges(change(event));
        }
        if (!outcome.tasks.isEmpty()) {
            TaskEncoder encoder = new TaskEncoder(state, at);
            for (Event<Task> event : outcome.tasks) {
                encoder.add(event.before(), event.object());
            }
            log.setTasks(encoder.batch());
        }
        return log.build();
    }

    private void changed() {
        outcome = null;
        committed = null;
    }

    private NetChanges netChanges() {
        NetChanges known = outcome;
        if (known != null) {
            return known;
        }
        NetChanges made = new NetChanges(new ArrayList<>(), new ArrayList<>());
        Map<ObjectKey, Touched<?>> touched = new LinkedHashMap<>();
        for (Event<?> event : events) {
            ObjectKey key = new ObjectKey(event.kind(), event.id());
            touched.computeIfAbsent(key, first -> new Touched<>(event)).removed |= event.after() == null;
        }
        touched.values().forEach(object -> collect(object, made));
        outcome = made;
        return made;
    }

    private <T extends Message> void collect(Touched<T> touched, NetChanges into) {
        Kind<T> kind = touched.first.kind();
        T before = touched.first.before();
        // An object that was removed and recreated is new, with this transaction's time as its creation time.
        if (before != null && touched.removed) {
            into.others.add(new Event<>(kind, before, null));
            before = null;
        }
        T after = state.table(kind).get(touched.first.id());
        if (after != null) {
            Event<T> written = new Event<>(kind, before, after);
            Event<Task> task = written.as(Kind.TASK);
            if (task == null) {
                into.others.add(written);
            } else {
                into.tasks.add(task);
            }
        }
    }

    private static <T extends Message> LogChange change(Event<T> event) {
        T after = event.after();
        return after != null
                ? event.kind().change(after).build()
                : LogChange.newBuilder()
                        .setRemoval(Removal.newBuilder()
                                .setKind(event.kind().wire())
                                .setId(event.id()))
                        .build();
    }

    /** Applies the changes of a logged transaction. */
    void replay(LogTransaction logged) {
        for (LogChange change : logged.getChangesList()) {
            switch (change.getKindCase()) {
                case REMOVAL ->
                    remove(
                            Kind.of(change.getRemoval().getKind()),
                            change.getRemoval().getId());
                case FEATURE_LEVEL -> {
                    if (change.getFeatureLevel() > SupportedReleases.LEVEL) {
                        throw new IllegalStateException(FeatureLevel.tooNewMessage(change.getFeatureLevel()));
                    }
                }
                case KIND_NOT_SET ->
                    throw new IllegalStateException(
                            "the raft log contains a change that this Skep version does not support");
                default -> replayWrite(Kind.writtenBy(change), change);
            }
        }
        TaskDecoder decoder = new TaskDecoder(state, at, logged.getTasks());
        for (TaskChange change : logged.getTasks().getTasksList()) {
            Task before = state.tasks().get(change.getId());
            if (before == null && !change.getMade()) {
                throw new IllegalStateException(
                        "the raft log updates task " + change.getId() + ", which does not exist");
            }
            write(
                    Kind.TASK,
                    before,
                    decoder.decode(change.getMade() ? null : before, change)
                            .setMeta(meta(before == null ? null : before.getMeta()))
                            .build());
        }
        for (RequestOutcome outcome : logged.getOutcomesList()) {
            recordResult(outcome.getRequestId(), outcome.getResult());
        }
    }

    private <T extends Message> void replayWrite(Kind<T> kind, LogChange change) {
        put(kind, kind.object(change));
    }

    private <T extends Message> T apply(Kind<T> kind, @Nullable T before, T object) {
        T stamped = kind.withMeta(object, meta(before == null ? null : kind.meta(before)));
        write(kind, before, stamped);
        return stamped;
    }

    private <T extends Message> void write(Kind<T> kind, @Nullable T before, T after) {
        changed();
        state = state.with(kind, kind.id(after), after);
        events.add(new Event<>(kind, before, after));
    }

    private Meta meta(@Nullable Meta before) {
        if (before == null) {
            return madeNow;
        }
        return madeNow.toBuilder().setCreatedAt(before.getCreatedAt()).build();
    }

    private record ObjectKey(Kind<?> kind, String id) {}

    /**
     * The net change of each object.
     *
     * @param others all removals, and all writes except tasks
     * @param tasks the task writes
     */
    private record NetChanges(List<Event<?>> others, List<Event<Task>> tasks) {}

    private static final class Touched<T extends Message> {
        final Event<T> first;
        boolean removed;

        Touched(Event<T> first) {
            this.first = first;
        }
    }

    /** A point that a transaction can roll back to. */
    public static final class Savepoint {
        private final ClusterState state;
        private final int events;
        private final int outcomes;

        private Savepoint(ClusterState state, int events, int outcomes) {
            this.state = state;
            this.events = events;
            this.outcomes = outcomes;
        }
    }
}
