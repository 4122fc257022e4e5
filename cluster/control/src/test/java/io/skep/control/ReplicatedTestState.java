package io.skep.control;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Message;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Store;
import io.skep.store.Transaction;
import io.skep.wire.LogEntry;
import io.skep.wire.LogTransaction;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;

/** A leader's state with a manual clock, and a follower that applies its log. Both must be equal after each commit. */
public final class ReplicatedTestState {
    private final Store follower = new Store();
    private ClusterState head = ClusterState.empty();
    private Instant now = ControlFixtures.START;

    public ClusterState state() {
        return head;
    }

    public Instant now() {
        return now;
    }

    public void advance(Duration time) {
        now = now.plus(time);
    }

    public Transaction begin() {
        return new Transaction(head, now);
    }

    /** Makes changes and commits them. */
    public void change(Consumer<Transaction> changes) {
        Transaction transaction = begin();
        changes.accept(transaction);
        commit(transaction);
    }

    /** Commits a transaction, and applies its log entry to the follower. */
    public void commit(Transaction transaction) {
        LogTransaction logged = transaction.toLog();
        long base = head.version();
        head = transaction.commit();
        LogEntry entry = LogEntry.newBuilder()
                .setBaseVersion(base)
                .setAt(ProtoTimes.timestamp(now))
                .addTransactions(logged)
                .build();
        follower.apply(head.version(), entry.toByteString());
        assertSame(follower.state(), head);
    }

    /** Fails unless two states hold the same objects under the same version. */
    static void assertSame(ClusterState actual, ClusterState expected) {
        assertThat(actual.version()).isEqualTo(expected.version());
        for (Kind<?> kind : Kind.ALL) {
            assertThat(objects(actual, kind)).isEqualTo(objects(expected, kind));
        }
    }

    private static <T extends Message> Map<String, T> objects(ClusterState state, Kind<T> kind) {
        Map<String, T> objects = new TreeMap<>();
        state.table(kind).values().forEach(object -> objects.put(kind.id(object), object));
        return objects;
    }
}
