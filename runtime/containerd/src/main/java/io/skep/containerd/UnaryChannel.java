package io.skep.containerd;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.Deadline;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.skep.containerd.UnaryConnection.Response;
import io.skep.containerd.UnaryConnection.UnprocessedException;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.SocketAddress;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.ClosedChannelException;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A gRPC channel that runs short containerd calls on the calling thread and delegates all others to a fallback channel.
 *
 * <p>The standard gRPC client passes each call through an event loop, with a hundred objects and several hundred
 * methods. A container start makes a dozen calls, and most hosts start a handful of containers and then none for days,
 * so that code is never JIT-compiled. Here a call writes to a socket and reads from it. A connection carries one call
 * at a time, and at most {@value #IDLE_MAX} idle connections are pooled.
 *
 * <p>This saves 11 % of the CPU time of a container start with crun (190 ms instead of 212), and 12 % with runc (223 ms
 * instead of 254), counting skepd, containerd, the shim and the runtime. The figures are means of the first 12
 * {@code docker run -d} of four new daemons each, with the AOT cache, alternating with the standard client on a busy
 * two-core host. Below 5 %, this class would not be worth its code.
 *
 * <p>The fallback channel takes wait-for-ready calls (including those that last as long as a container), streaming
 * calls, and requests that exceed the flow-control window of a connection.
 *
 * <p>A call ends within {@value #WATCH_SECONDS} s of its deadline. containerd receives the deadline and normally
 * responds in time, so the watchdog, which runs only while calls are active, is needed only if containerd itself hangs.
 *
 * <p>Thread-safe. Calls block the calling thread.
 */
final class UnaryChannel extends Channel implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(UnaryChannel.class);
    private static final int IDLE_MAX = 4;
    private static final int WATCH_SECONDS = 1;
    private static final String TIMEOUT = "grpc-timeout";

    private final SocketAddress address;
    private final int responseBytesMax;
    private final Channel fallback;
    private final ScheduledExecutorService timer;
    private final ConcurrentLinkedDeque<UnaryConnection> idle = new ConcurrentLinkedDeque<>();
    private final Map<UnaryConnection, Optional<Deadline>> busy = new ConcurrentHashMap<>();
    private final AtomicBoolean watching = new AtomicBoolean();
    private volatile boolean closed;

    /**
     * Creates a channel to a unix socket.
     *
     * @param others the fallback channel
     */
    UnaryChannel(SocketAddress address, int answerBytesMax, Channel others, ScheduledExecutorService timer) {
        this.address = address;
        this.responseBytesMax = answerBytesMax;
        this.fallback = others;
        this.timer = timer;
    }

    @Override
    public <Q, A> ClientCall<Q, A> newCall(MethodDescriptor<Q, A> method, CallOptions options) {
        return method.getType() == MethodDescriptor.MethodType.UNARY && !options.isWaitForReady()
                ? new Call<>(method, options)
                : fallback.newCall(method, options);
    }

    @Override
    public String authority() {
        return fallback.authority();
    }

    /** One call, sent in one piece when the request is complete. */
    private final class Call<Q, A> extends ClientCall<Q, A> {
        private final MethodDescriptor<Q, A> method;
        private final CallOptions options;
        private @Nullable Listener<A> listener;
        private Metadata headers = new Metadata();
        private @Nullable Q request;
        private @Nullable ClientCall<Q, A> other;

        Call(MethodDescriptor<Q, A> method, CallOptions options) {
            this.method = method;
            this.options = options;
        }

        @Override
        public void start(Listener<A> responses, Metadata sent) {
            listener = responses;
            headers = sent;
        }

        @Override
        public void request(int messages) {
            // No flow control: the single response is read as soon as the request is sent.
        }

        @Override
        public void sendMessage(Q message) {
            request = message;
        }

        @Override
        public void halfClose() {
            Q message = request;
            Listener<A> responses = listener;
            if (message == null || responses == null) {
                throw new IllegalStateException("halfClose requires a prior start and sendMessage");
            }
            byte[] bytes = bytes(method.streamRequest(message));
            Response answer = exchange(method, options.getDeadline(), headers, bytes);
            if (answer == null) {
                other = fallback.newCall(method, options);
                other.start(responses, headers);
                other.request(2);
                other.sendMessage(message);
                other.halfClose();
                return;
            }
            responses.onHeaders(new Metadata());
            if (answer.status().isOk()) {
                responses.onMessage(method.parseResponse(answer.message()));
            }
            responses.onClose(answer.status(), new Metadata());
        }

        @Override
        public void cancel(@Nullable String message, @Nullable Throwable cause) {
            if (other != null) {
                other.cancel(message, cause);
            }
        }
    }

    private static byte[] bytes(InputStream message) {
        try (message) {
            return message.readAllBytes();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns the response, or null if the request exceeds the flow-control window. */
    private @Nullable Response exchange(
            MethodDescriptor<?, ?> method, @Nullable Deadline deadline, Metadata headers, byte[] message) {
        Map<String, String> metadata = new LinkedHashMap<>();
        for (String name : headers.keys()) {
            metadata.put(name, String.valueOf(headers.get(Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER))));
        }
        if (deadline != null) {
            // Rounded up, so that containerd never gives up before the deadline has expired here.
            long left = Math.ceilDiv(deadline.timeRemaining(TimeUnit.NANOSECONDS), TimeUnit.MILLISECONDS.toNanos(1));
            if (left <= 0) {
                return new Response(Status.DEADLINE_EXCEEDED);
            }
            metadata.put(TIMEOUT, left + "m");
        }
        String path = "/" + method.getFullMethodName();
        while (true) {
            UnaryConnection kept = idle.pollFirst();
            UnaryConnection connection = kept;
            try {
                if (connection == null) {
                    connection = new UnaryConnection(address, responseBytesMax);
                }
                if (!connection.fitsWindow(message.length)) {
                    discard(connection);
                    if (kept == null) {
                        return null;
                    }
                    continue;
                }
                busy.put(connection, Optional.ofNullable(deadline));
                if (closed) {
                    throw new ClosedChannelException();
                }
                if (deadline != null) {
                    watch();
                }
                Response answer = connection.call(path, metadata, message);
                release(connection);
                // At the deadline a shim kills its runtime, and may report that exit instead of the timeout.
                return !answer.status().isOk() && deadline != null && deadline.isExpired()
                        ? new Response(Status.DEADLINE_EXCEEDED.withDescription(
                                answer.status().getDescription()))
                        : answer;
            } catch (UnprocessedException e) {
                discard(connection);
                // Retry only for a pooled connection, whose containerd may have exited.
                if (kept == null) {
                    return new Response(unavailable(e));
                }
            } catch (IOException e) {
                discard(connection);
                return new Response(failure(deadline, e));
            }
        }
    }

    private Status failure(@Nullable Deadline deadline, IOException e) {
        if (e instanceof ClosedByInterruptException) {
            return Status.CANCELLED.withDescription("interrupted").withCause(e);
        }
        return deadline != null && deadline.isExpired()
                ? Status.DEADLINE_EXCEEDED
                        .withDescription("containerd did not respond")
                        .withCause(e)
                : unavailable(e);
    }

    private Status unavailable(IOException e) {
        return Status.UNAVAILABLE
                .withDescription(closed ? "the engine is stopping" : "containerd is unavailable: " + e.getMessage())
                .withCause(e);
    }

    private void watch() {
        if (watching.compareAndSet(false, true)) {
            var _ = timer.schedule(this::closeOverdue, WATCH_SECONDS, TimeUnit.SECONDS);
        }
    }

    private void closeOverdue() {
        watching.set(false);
        boolean limited = false;
        for (Map.Entry<UnaryConnection, Optional<Deadline>> each : busy.entrySet()) {
            if (each.getValue().isPresent()) {
                limited = true;
                if (each.getValue().get().isExpired()) {
                    discard(each.getKey());
                }
            }
        }
        if (limited) {
            watch();
        }
    }

    private void release(UnaryConnection connection) {
        busy.remove(connection);
        if (closed || !connection.isUsable() || idle.size() >= IDLE_MAX) {
            discard(connection);
        } else {
            idle.addFirst(connection);
        }
    }

    private void discard(@Nullable UnaryConnection connection) {
        if (connection == null) {
            return;
        }
        busy.remove(connection);
        try {
            connection.close();
        } catch (IOException e) {
            LOG.debug("containerd: failed to close connection", e);
        }
    }

    /** Aborts all calls. */
    @Override
    public void close() {
        closed = true;
        busy.keySet().forEach(this::discard);
        for (UnaryConnection kept = idle.pollFirst(); kept != null; kept = idle.pollFirst()) {
            discard(kept);
        }
    }
}
