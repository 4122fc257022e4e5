package io.skep.engine.copy;

import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.channels.Pipe;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;

/** A sender and a receiver of the tree {@code data}, connected by pipes. */
final class CopySession implements AutoCloseable {
    /** A clock that is ahead, so that the sender trusts the ctimes of files that a test has just written. */
    static final InstantSource LATER = InstantSource.offset(InstantSource.system(), Duration.ofMinutes(1));

    final TreeSender sender;
    final OutputStream toTarget;
    long sentBytes;
    long limitBytes = Long.MAX_VALUE;
    private final Pipe down = Pipe.open();
    private final Pipe up = Pipe.open();
    private final FutureTask<Boolean> receiver;

    CopySession(Path source, Path target, InstantSource clock) throws IOException {
        toTarget = new FilterOutputStream(Channels.newOutputStream(down.sink())) {
            @Override
            public void write(byte[] bytes, int offset, int length) throws IOException {
                sentBytes += length;
                if (sentBytes > limitBytes) {
                    throw new IOException("connection lost");
                }
                out.write(bytes, offset, length);
            }
        };
        sender = new TreeSender(
                new TreeMap<>(Map.of("data", source)),
                source.resolveSibling("."),
                clock,
                Channels.newInputStream(up.source()),
                toTarget);
        receiver = new FutureTask<>(() -> {
            try (var in = Channels.newInputStream(down.source());
                    var out = Channels.newOutputStream(up.sink());
                    TreeReceiver tree = new TreeReceiver(target, Set.of("data"), in, out)) {
                tree.receive();
                return true;
            }
        });
        Thread.ofPlatform().start(receiver);
    }

    /** Sends a pass and returns its size on the wire. */
    long pass(boolean last) throws IOException {
        long before = sentBytes;
        sender.pass(last, _ -> {});
        return sentBytes - before;
    }

    /** Ends the stream, and returns the receiver's error or the empty string. */
    String finish() throws IOException, InterruptedException {
        down.sink().close();
        try {
            receiver.get();
            return "";
        } catch (ExecutionException e) {
            return String.valueOf(e.getCause());
        }
    }

    @Override
    public void close() throws IOException {
        try {
            var _ = finish();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        up.source().close();
        sender.close();
    }
}
