package io.skep.engine.copy;

import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.channels.Pipe;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiConsumer;

/** A resumable, verified copy between two directories of this host. It needs a platform thread. */
public final class LocalTreeCopy {
    private LocalTreeCopy() {}

    /**
     * Copies a directory to an entry of another, in which nothing else may write.
     *
     * @param progress called often, with the part that is done and the total
     * @return whether the source stayed the same during the copy
     */
    public static boolean copy(Path source, Path directory, String name, BiConsumer<TreeSize, TreeSize> progress)
            throws IOException {
        Pipe changes = Pipe.open();
        Pipe responses = Pipe.open();
        AtomicReference<Exception> firstFailure = new AtomicReference<>();
        Thread target = Thread.ofPlatform().daemon().name("tree-copy").start(() -> {
            try (InputStream in = Channels.newInputStream(changes.source());
                    OutputStream out = Channels.newOutputStream(responses.sink())) {
                // Recorded before the pipes close, which makes the other side fail too.
                try (TreeReceiver receiver = new TreeReceiver(directory, Set.of(name), in, out)) {
                    receiver.receive();
                } catch (IOException | RuntimeException e) {
                    firstFailure.compareAndSet(null, e);
                }
            } catch (IOException e) {
                firstFailure.compareAndSet(null, e);
            }
        });
        boolean unchanged = false;
        try (InputStream in = Channels.newInputStream(responses.source());
                OutputStream out = Channels.newOutputStream(changes.sink())) {
            // With the dot, the source may be a mount point.
            try (TreeSender sender = new TreeSender(
                    new TreeMap<>(Map.of(name, source.resolve("."))), directory, InstantSource.system(), in, out)) {
                TreeSize total = sender.begin();
                sender.pass(false, done -> progress.accept(done, total));
                var first = sender.digest();
                sender.pass(true, _ -> {});
                unchanged = first.equals(sender.digest());
            } catch (IOException e) {
                firstFailure.compareAndSet(null, e);
                target.interrupt();
            }
        } finally {
            join(target);
        }
        Exception failure = firstFailure.get();
        if (failure != null) {
            throw new IOException(failure.getMessage(), failure);
        }
        return unchanged;
    }

    /** Waits even if interrupted, because the next attempt uses the same directory. */
    private static void join(Thread target) throws InterruptedIOException {
        boolean interrupted = false;
        while (target.isAlive()) {
            try {
                target.join();
            } catch (InterruptedException e) {
                interrupted = true;
                target.interrupt();
            }
        }
        if (interrupted) {
            throw new InterruptedIOException("the copy was cancelled");
        }
    }
}
