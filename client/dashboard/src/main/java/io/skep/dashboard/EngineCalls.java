package io.skep.dashboard;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.http.FullHttpRequest;
import io.netty.handler.codec.http.HttpClientCodec;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.LastHttpContent;
import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayDeque;
import java.util.Deque;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Asks the engine. Each connection costs a process, so {@value #IDLE_MAX} that have done their work are kept for the
 * next question; what changes something gets a new one, as it must not be asked twice when the old one has just ended.
 */
final class EngineCalls implements AutoCloseable {
    static final int IDLE_MAX = 4;

    private static final Logger LOG = LoggerFactory.getLogger(EngineCalls.class);

    private final EngineLine.Dialer dialer;
    private final Deque<EngineLine> idle = new ArrayDeque<>();
    private boolean closed;

    EngineCalls(EngineLine.Dialer dialer) {
        this.dialer = dialer;
    }

    /** The engine did not answer; the message is for the user. */
    static final class UnreachableException extends IOException {
        private static final long serialVersionUID = 1;

        UnreachableException(String message) {
            super(message);
        }
    }

    /**
     * Sends a request and returns its answer, as far as its head.
     *
     * @throws UnreachableException if there is none
     */
    Answer ask(FullHttpRequest request) throws IOException {
        if (request.method().equals(HttpMethod.GET)) {
            for (EngineLine used = idle(); used != null; used = idle()) {
                Answer answer = new Answer(used);
                try {
                    answer.begin(request);
                    return answer;
                } catch (UnreachableException e) {
                    answer.close();
                }
            }
        }
        Answer answer = new Answer(dialer.dial());
        try {
            answer.begin(request);
            return answer;
        } catch (IOException e) {
            answer.close();
            throw e;
        }
    }

    /** Makes connections before anybody asks, so that the first look has not to wait for them. */
    void prepare() {
        for (int i = 0; i < IDLE_MAX; i++) {
            Thread.ofVirtual().name("dashboard-line").start(() -> {
                try {
                    keep(dialer.dial());
                } catch (IOException e) {
                    LOG.debug("no connection before it is needed: {}", e.getMessage());
                }
            });
        }
    }

    private synchronized @Nullable EngineLine idle() {
        for (EngineLine line = idle.pollLast(); line != null; line = idle.pollLast()) {
            if (line.isOpen()) {
                return line;
            }
            line.close();
        }
        return null;
    }

    private synchronized void keep(EngineLine line) {
        if (closed || idle.size() >= IDLE_MAX) {
            line.close();
        } else {
            idle.addLast(line);
        }
    }

    @Override
    public synchronized void close() {
        closed = true;
        idle.forEach(EngineLine::close);
        idle.clear();
    }

    /** What the engine says to one question, while it comes. Used by one thread, but anyone may close it. */
    final class Answer implements AutoCloseable {
        private final EngineLine line;
        private final EmbeddedChannel http = new EmbeddedChannel(new HttpClientCodec());
        private final byte[] buffer = new byte[1 << 15];
        private @Nullable HttpResponse head;
        private boolean complete;
        private boolean kept;

        private Answer(EngineLine line) {
            this.line = line;
        }

        private void begin(FullHttpRequest request) throws IOException {
            try {
                http.writeOutbound(request.retainedDuplicate());
                for (ByteBuf bytes = http.readOutbound(); bytes != null; bytes = http.readOutbound()) {
                    line.output().write(ByteBufUtil.getBytes(bytes));
                    bytes.release();
                }
                line.output().flush();
            } catch (IOException e) {
                throw new UnreachableException(complaint());
            }
            if (!(next() instanceof HttpResponse response)
                    || response.decoderResult().isFailure()) {
                throw new UnreachableException(complaint());
            }
            head = response;
        }

        private String complaint() {
            String complaint = line.complaint();
            return complaint.isEmpty() ? "the engine did not answer" : complaint;
        }

        HttpResponse head() {
            if (head == null) {
                throw new IllegalStateException("nothing was asked");
            }
            return head;
        }

        /** Returns the next part, or null at the end. */
        @Nullable
        Object next() throws IOException {
            Object part = http.readInbound();
            while (part == null && !complete) {
                int count = read(line.input());
                if (count < 0) {
                    complete = true;
                    http.finish();
                } else {
                    http.writeInbound(Unpooled.copiedBuffer(buffer, 0, count));
                }
                part = http.readInbound();
            }
            if (part instanceof LastHttpContent && head != null && head.status().code() != 101) {
                if (!complete && HttpUtil.isKeepAlive(head)) {
                    leave();
                }
                complete = true;
            }
            return part;
        }

        /** The line is for the next question now: who closes this answer from now on does not close that one. */
        private synchronized void leave() {
            keep(line);
            kept = true;
        }

        /** A line that was closed meanwhile is one that has ended. */
        private int read(InputStream input) {
            try {
                return input.read(buffer);
            } catch (IOException e) {
                return -1;
            }
        }

        EngineLine line() {
            return line;
        }

        @Override
        public synchronized void close() {
            if (!kept) {
                line.close();
            }
        }
    }
}
