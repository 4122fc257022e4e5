package io.skep.manager.rpc;

import io.grpc.Attributes;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.ServerMethodDefinition;
import io.grpc.ServerServiceDefinition;
import io.grpc.Status;
import io.grpc.SynchronizationContext;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A channel to a manager's services in the same process. Messages are passed by reference, with backpressure, so bulk
 * data costs no TLS and no HTTP/2. It supports no deadlines.
 */
public final class InProcessChannel extends ManagedChannel {
    /** A sender is not ready while this many of its messages wait to be requested. */
    private static final int QUEUED_MAX = 8;

    private final List<ServerServiceDefinition> services;
    private final Attributes attributes;
    private final Set<ClientCall<?, ?>> calls = ConcurrentHashMap.newKeySet();
    private volatile boolean shutDown;

    /** @param caller what the services' authorization sees, in place of a certificate */
    public InProcessChannel(List<ServerServiceDefinition> services, RpcCaller caller) {
        this.services = services;
        this.attributes =
                Attributes.newBuilder().set(RpcCaller.ATTRIBUTE, caller).build();
    }

    @Override
    public <Q, A> ClientCall<Q, A> newCall(MethodDescriptor<Q, A> method, CallOptions options) {
        Executor executor = options.getExecutor();
        for (ServerServiceDefinition service : services) {
            ServerMethodDefinition<?, ?> served = service.getMethod(method.getFullMethodName());
            if (served != null) {
                @SuppressWarnings("unchecked") // Both ends use the same generated descriptor.
                ServerMethodDefinition<Q, A> typed = (ServerMethodDefinition<Q, A>) served;
                return new Call<>(typed, executor == null ? Runnable::run : executor);
            }
        }
        throw new IllegalArgumentException("no service has the method " + method.getFullMethodName());
    }

    /** One call. Its state is confined to {@link #serial}, on which the service's callbacks run too. */
    private final class Call<Q, A> extends ClientCall<Q, A> {
        private final ServerMethodDefinition<Q, A> method;
        private final Executor callbacks;
        private final SynchronizationContext serial =
                new SynchronizationContext((_, failure) -> cancel("the service failed", failure));
        private ClientCall.Listener<A> client = new ClientCall.Listener<>() {};
        private ServerCall.Listener<Q> server = new ServerCall.Listener<>() {};
        private final Pipe<Q> requests =
                new Pipe<>(message -> server.onMessage(message), () -> toClient(client::onReady));
        private final Pipe<A> responses =
                new Pipe<>(message -> toClient(() -> client.onMessage(message)), () -> server.onReady());
        private volatile boolean cancelled;
        private boolean closed;

        Call(ServerMethodDefinition<Q, A> method, Executor callbacks) {
            this.method = method;
            this.callbacks = callbacks;
        }

        private void toClient(Runnable callback) {
            callbacks.execute(callback);
        }

        @Override
        public void start(ClientCall.Listener<A> listener, Metadata headers) {
            calls.add(this);
            serial.execute(() -> {
                client = listener;
                server = method.getServerCallHandler().startCall(new ServerEnd(), headers);
                server.onReady();
                toClient(listener::onReady);
            });
            if (shutDown) {
                cancel("the channel is shut down", null);
            }
        }

        @Override
        public void request(int messages) {
            responses.request(messages);
        }

        @Override
        public void sendMessage(Q message) {
            requests.send(message);
        }

        @Override
        public boolean isReady() {
            return requests.isReady();
        }

        @Override
        public void halfClose() {
            requests.end(() -> server.onHalfClose());
        }

        @Override
        public void cancel(@Nullable String message, @Nullable Throwable cause) {
            serial.execute(() -> {
                if (close(Status.CANCELLED.withDescription(message).withCause(cause), new Metadata())) {
                    cancelled = true;
                    server.onCancel();
                }
            });
        }

        private boolean close(Status status, Metadata trailers) {
            if (closed) {
                return false;
            }
            closed = true;
            calls.remove(this);
            toClient(() -> client.onClose(status, trailers));
            return true;
        }

        /** The messages of one direction. */
        private final class Pipe<T> {
            private final Consumer<T> receiver;
            private final Runnable onReady;
            private final Queue<T> queue = new ArrayDeque<>();

            /** Includes the messages that are on their way to the queue. */
            private final AtomicInteger queued = new AtomicInteger();

            private long requested;
            private @Nullable Runnable afterLast;

            Pipe(Consumer<T> receiver, Runnable onReady) {
                this.receiver = receiver;
                this.onReady = onReady;
            }

            boolean isReady() {
                return queued.get() < QUEUED_MAX;
            }

            void send(T message) {
                queued.incrementAndGet();
                change(() -> queue.add(message));
            }

            void request(int messages) {
                change(() -> requested += messages);
            }

            void end(Runnable action) {
                change(() -> afterLast = action);
            }

            private void change(Runnable change) {
                serial.execute(() -> {
                    change.run();
                    deliver();
                });
            }

            private void deliver() {
                for (; !closed && requested > 0 && !queue.isEmpty(); requested--) {
                    receiver.accept(queue.remove());
                    if (queued.getAndDecrement() == QUEUED_MAX) {
                        onReady.run();
                    }
                }
                Runnable last = afterLast;
                if (!closed && queue.isEmpty() && last != null) {
                    afterLast = null;
                    last.run();
                }
            }
        }

        private final class ServerEnd extends ServerCall<Q, A> {
            @Override
            public void request(int messages) {
                requests.request(messages);
            }

            @Override
            public void sendHeaders(Metadata headers) {
                serial.execute(() -> {
                    if (!closed) {
                        toClient(() -> client.onHeaders(headers));
                    }
                });
            }

            @Override
            public void sendMessage(A message) {
                responses.send(message);
            }

            @Override
            public boolean isReady() {
                return responses.isReady();
            }

            /** An error does not wait for the client to request the messages before it. */
            @Override
            public void close(Status status, Metadata trailers) {
                Runnable end = () -> {
                    if (Call.this.close(status, trailers)) {
                        server.onComplete();
                    }
                };
                if (status.isOk()) {
                    responses.end(end);
                } else {
                    serial.execute(end);
                }
            }

            @Override
            public boolean isCancelled() {
                return cancelled;
            }

            @Override
            public Attributes getAttributes() {
                return attributes;
            }

            @Override
            public MethodDescriptor<Q, A> getMethodDescriptor() {
                return method.getMethodDescriptor();
            }
        }
    }

    @Override
    public String authority() {
        return "localhost";
    }

    @Override
    public ManagedChannel shutdown() {
        return shutdownNow();
    }

    @Override
    public ManagedChannel shutdownNow() {
        shutDown = true;
        calls.forEach(call -> call.cancel("the channel is shut down", null));
        return this;
    }

    @Override
    public boolean isShutdown() {
        return shutDown;
    }

    @Override
    public boolean isTerminated() {
        return shutDown;
    }

    @Override
    public boolean awaitTermination(long timeout, TimeUnit unit) {
        return shutDown;
    }
}
