package io.skep.simulation.invariants;

import com.google.protobuf.ByteString;
import io.skep.store.Commit;
import io.skep.store.StateMachine;
import io.skep.store.Store;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import org.jspecify.annotations.Nullable;

/** A manager's state machine that passes each commit to the invariants before any other watcher sees it. */
public final class CheckedStateMachine implements StateMachine {
    private final String manager;
    private final Store store;
    private final Invariants invariants;
    private long index;
    private @Nullable ByteString entry;

    public CheckedStateMachine(String manager, Store store, Invariants invariants) {
        this.manager = manager;
        this.store = store;
        this.invariants = invariants;
        // The first watcher sees a commit before those of the control plane.
        var _ = store.watch(this::committed);
    }

    private void committed(Commit commit) {
        ByteString applied = entry;
        if (commit.reset() || applied == null) {
            invariants.restored(manager, commit.after());
        } else {
            invariants.committed(manager, index, applied, commit);
        }
    }

    @Override
    public void apply(long newIndex, ByteString newEntry) {
        index = newIndex;
        entry = newEntry;
        store.apply(newIndex, newEntry);
        entry = null;
    }

    @Override
    public Snapshot snapshot() {
        Snapshot frozen = store.snapshot();
        // Encoded at most once, however often it is sent or restored.
        ByteArrayOutputStream encoded = new ByteArrayOutputStream(0);
        return out -> {
            if (encoded.size() == 0) {
                frozen.writeTo(encoded);
            }
            encoded.writeTo(out);
        };
    }

    @Override
    public void restore(InputStream in) throws IOException {
        store.restore(in);
    }
}
