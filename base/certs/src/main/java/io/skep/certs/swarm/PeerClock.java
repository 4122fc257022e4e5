package io.skep.certs.swarm;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.ForwardingClientCallListener.SimpleForwardingClientCallListener;
import io.grpc.ForwardingServerCall.SimpleForwardingServerCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.skep.wire.DispatcherGrpc;
import io.skep.wire.LeaderGrpc;
import io.skep.wire.NodeCAGrpc;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A gRPC client interceptor that tracks the time of the manager that responded last, using a response header. Docker
 * managers do not send the header, so their time is unknown. Thread-safe.
 */
public final class PeerClock implements ClientInterceptor {
    /** Seconds since the epoch. */
    private static final Metadata.Key<String> TIME = Metadata.Key.of("skep-time", Metadata.ASCII_STRING_MARSHALLER);

    /** The periodic calls of workers and followers, and the only call that a node without a session can make. */
    private static final Set<String> METHODS = Set.of(
            DispatcherGrpc.getHeartbeatMethod().getFullMethodName(),
            LeaderGrpc.getExecuteMethod().getFullMethodName(),
            NodeCAGrpc.getIssueNodeCertificateMethod().getFullMethodName());

    private record Reading(Instant peer, Instant local, long nanos) {}

    private final InstantSource clock;
    private volatile @Nullable Reading last;

    /** @param clock this node's clock */
    public PeerClock(InstantSource clock) {
        this.clock = clock;
    }

    /** The manager's side: adds its time to responses. */
    public static ServerInterceptor serverInterceptor(InstantSource clock) {
        return new ServerInterceptor() {
            @Override
            public <Q, A> ServerCall.Listener<Q> interceptCall(
                    ServerCall<Q, A> call, Metadata request, ServerCallHandler<Q, A> next) {
                if (!METHODS.contains(call.getMethodDescriptor().getFullMethodName())) {
                    return next.startCall(call, request);
                }
                return next.startCall(
                        new SimpleForwardingServerCall<>(call) {
                            @Override
                            public void sendHeaders(Metadata headers) {
                                headers.put(TIME, Long.toString(clock.instant().getEpochSecond()));
                                super.sendHeaders(headers);
                            }
                        },
                        request);
            }
        };
    }

    @Override
    public <Q, A> ClientCall<Q, A> interceptCall(MethodDescriptor<Q, A> method, CallOptions options, Channel next) {
        ClientCall<Q, A> call = next.newCall(method, options);
        if (!METHODS.contains(method.getFullMethodName())) {
            return call;
        }
        return new SimpleForwardingClientCall<>(call) {
            @Override
            public void start(Listener<A> listener, Metadata request) {
                super.start(
                        new SimpleForwardingClientCallListener<>(listener) {
                            @Override
                            public void onHeaders(Metadata headers) {
                                read(headers.get(TIME));
                                super.onHeaders(headers);
                            }
                        },
                        request);
            }
        };
    }

    private void read(@Nullable String seconds) {
        try {
            last = seconds == null
                    ? null
                    : new Reading(Instant.ofEpochSecond(Long.parseLong(seconds)), clock.instant(), System.nanoTime());
        } catch (NumberFormatException | DateTimeException e) {
            last = null;
        }
    }

    /** The manager's current time, if one has sent it. */
    public Optional<Instant> instant() {
        return Optional.ofNullable(last).map(PeerClock::advanced);
    }

    private static Instant advanced(Reading reading) {
        return reading.peer().plusNanos(System.nanoTime() - reading.nanos());
    }

    /**
     * How far this node's clock is ahead of the manager's; zero if unknown. Of the skew at the last response and the
     * skew now, the smaller one counts: a correction shows at once, and two clocks that are set together show no skew.
     */
    public Duration skew() {
        Reading reading = last;
        if (reading == null) {
            return Duration.ZERO;
        }
        Duration then = Duration.between(reading.peer(), reading.local());
        Duration now = Duration.between(advanced(reading), clock.instant());
        return then.abs().compareTo(now.abs()) < 0 ? then : now;
    }
}
