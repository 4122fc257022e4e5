package io.skep.raft;

import io.skep.raft.RaftEffect.Compact;
import io.skep.raft.RaftEffect.DiskEffect;
import io.skep.raft.RaftEffect.Persist;
import io.skep.raft.RaftEffect.ReadChunk;
import io.skep.raft.RaftEffect.Rewrite;
import io.skep.raft.RaftEffect.WriteChunk;
import io.skep.wire.RaftLogStart;
import io.skep.wire.RaftSnapshotMeta;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Executes the core's disk effects in order. Pending writes share one fsync. Not thread-safe. */
final class DiskWorker implements AutoCloseable {
    private final WriteAheadLog log;
    private final SnapshotFiles snapshots;
    private final List<RaftInput> results = new ArrayList<>();
    private long written;
    private long epoch;
    private boolean dirty;
    private long failedEpoch;
    private SnapshotFiles.@Nullable Writer receiving;

    DiskWorker(WriteAheadLog log, SnapshotFiles snapshots) {
        this.log = log;
        this.snapshots = snapshots;
    }

    /** Executes the effects and returns the resulting inputs for the core. */
    List<RaftInput> perform(List<DiskEffect> effects) {
        for (DiskEffect effect : effects) {
            if (!(effect instanceof Persist)) {
                sync();
            }
            switch (effect) {
                case Persist persist -> write(persist);
                case Compact compact -> compact(compact);
                case ReadChunk read -> read(read);
                case WriteChunk chunk -> receive(chunk);
                case Rewrite rewrite -> rewrite(rewrite);
            }
        }
        sync();
        List<RaftInput> done = List.copyOf(results);
        results.clear();
        return done;
    }

    private void write(Persist persist) {
        if (persist.epoch() == failedEpoch) {
            return;
        }
        try {
            log.write(persist.hardState(), persist.entries());
            dirty = true;
            written = persist.sequence();
            epoch = persist.epoch();
        } catch (IOException e) {
            failed(persist.epoch(), e);
        }
    }

    private void sync() {
        if (dirty) {
            dirty = false;
            try {
                log.sync();
                results.add(new RaftInput.Persisted(written));
            } catch (IOException e) {
                failed(epoch, e);
            }
        }
    }

    private void failed(long ofEpoch, IOException e) {
        // Unsynced writes are truncated along with the failed one.
        dirty = false;
        failedEpoch = ofEpoch;
        results.add(new RaftInput.PersistFailed(ofEpoch, reason(e)));
    }

    private void compact(Compact compact) {
        try {
            log.compact(compact.upTo());
            snapshots.retain(compact.snapshots());
        } catch (IOException e) {
            // The deletion is retried after the next snapshot.
            results.add(new RaftInput.CompactionFailed(reason(e)));
        }
    }

    private void read(ReadChunk read) {
        try (SnapshotFiles.Reader reader = snapshots.read(read.index())) {
            SnapshotFiles.Chunk chunk = reader.chunk(read.chunk());
            results.add(new RaftInput.ChunkRead(read.peer(), reader.meta(), read.chunk(), chunk.data(), chunk.last()));
        } catch (IOException e) {
            results.add(new RaftInput.ChunkReadFailed(read.peer(), read.index(), reason(e)));
        }
    }

    private void receive(WriteChunk chunk) {
        RaftSnapshotMeta meta = chunk.meta();
        try {
            if (chunk.chunk() == 0) {
                abortSnapshot();
                receiving = snapshots.begin(meta);
            }
            SnapshotFiles.Writer writer = receiving;
            if (writer == null || !writer.meta().equals(meta)) {
                throw new IOException("snapshot chunk " + chunk.chunk() + " arrived without the preceding chunks");
            }
            writer.write(chunk.data().toByteArray(), 0, chunk.data().size());
            if (chunk.last()) {
                writer.finish();
                receiving = null;
                log.reset(RaftLogStart.newBuilder()
                        .setIndex(meta.getIndex())
                        .setTerm(meta.getTerm())
                        .build());
            }
            results.add(new RaftInput.ChunkWritten(meta, chunk.chunk(), chunk.last()));
        } catch (IOException e) {
            abortSnapshot();
            results.add(new RaftInput.ChunkWriteFailed(meta, reason(e)));
        }
    }

    private void rewrite(Rewrite rewrite) {
        try {
            log.rewrite(rewrite.start(), rewrite.entries());
            results.add(new RaftInput.Rewritten(rewrite.ticket()));
        } catch (IOException e) {
            results.add(new RaftInput.RewriteFailed(rewrite.ticket(), reason(e)));
        }
    }

    private void abortSnapshot() {
        SnapshotFiles.Writer writer = receiving;
        receiving = null;
        if (writer != null) {
            try {
                writer.close();
            } catch (IOException e) {
                results.add(new RaftInput.CompactionFailed(reason(e)));
            }
        }
    }

    private static String reason(IOException e) {
        String message = e.getMessage();
        return message == null ? e.getClass().getSimpleName() : message;
    }

    @Override
    public void close() throws IOException {
        abortSnapshot();
        log.close();
    }
}
