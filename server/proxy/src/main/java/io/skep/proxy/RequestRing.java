package io.skep.proxy;

import com.google.protobuf.ByteString;
import io.skep.common.container.OutputStreamKind;
import io.skep.engine.log.ContainerLog;
import io.skep.engine.log.LogLine;
import io.skep.wire.ProxyConfig;
import java.io.Closeable;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Reads the ring buffer into which one HAProxy process logs its requests. The ring costs a request no system call,
 * never blocks it, and bridges a restart of the daemon. Not thread-safe.
 */
final class RequestRing implements Closeable {
    /** The client's address and the status precede all that a client can choose, so a filter cannot be misled. */
    private static final String FRONTEND = """
      option dontlognull
      log ring@requests len 1024 format raw local0
      log-format "%[date(0,ms)] %[var(txn.client)] %ST %HM %[var(txn.host)]%[var(txn.path),bytes(0,512)] %[var(txn.user)] %B %Ta"
    """;

    private static final String RING = """
    ring requests
      format raw
      maxlen 1024
      size 1048576
    """;

    private static final int MILLIS_DIGITS = 13;

    private final SocketChannel channel;
    private final ByteBuffer buffer = ByteBuffer.allocate(128 << 10);
    private long skippedUntilMillis;

    static void addTo(HaproxyDraft draft, ProxyConfig config) {
        if (config.getSettings().getRequestLog()) {
            draft.add(HaproxyDraft.Section.FRONTEND, FRONTEND);
            draft.add(HaproxyDraft.Section.BACKENDS, RING);
        }
    }

    /** @param stored the time of the last request that an earlier reader has stored */
    RequestRing(Path socket, Instant stored) throws IOException {
        skippedUntilMillis = stored.toEpochMilli();
        channel = SocketChannel.open(UnixDomainSocketAddress.of(socket));
        try {
            channel.write(StandardCharsets.US_ASCII.encode("set timeout cli 1d; show events requests -w\n"));
            channel.configureBlocking(false);
        } catch (IOException e) {
            channel.close();
            throw e;
        }
    }

    /** Copies the requests that have arrived, without waiting. Returns the number of bytes read, or -1 at the end. */
    int copyTo(ContainerLog log) throws IOException {
        int count = channel.read(buffer);
        List<LogLine> lines = new ArrayList<>();
        byte[] bytes = buffer.array();
        int end = buffer.position();
        int start = 0;
        for (int i = 0; i < end; i++) {
            if (bytes[i] == '\n') {
                parse(bytes, start, i + 1, lines);
                start = i + 1;
            }
        }
        buffer.flip().position(start).compact();
        if (!lines.isEmpty()) {
            log.write(lines);
        }
        return count;
    }

    /** Ignores HAProxy's own messages, such as those on failed handshakes, which do not start with a time. */
    private void parse(byte[] bytes, int from, int to, List<LogLine> lines) {
        long millis = 0;
        int at = from;
        while (bytes[at] >= '0' && bytes[at] <= '9') {
            millis = millis * 10 + bytes[at++] - '0';
        }
        if (at - from == MILLIS_DIGITS && millis > skippedUntilMillis) {
            skippedUntilMillis = 0;
            lines.add(new LogLine(
                    OutputStreamKind.STDOUT,
                    Instant.ofEpochMilli(millis),
                    ByteString.copyFrom(bytes, at + 1, to - at - 1),
                    Map.of()));
        }
    }

    @Override
    public void close() throws IOException {
        channel.close();
    }
}
