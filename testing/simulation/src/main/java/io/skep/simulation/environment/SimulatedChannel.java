package io.skep.simulation.environment;

import io.grpc.Attributes;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.Context;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.skep.wire.UpdateTaskStatusRequest;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A gRPC channel over the simulated network, with one connection that is opened on demand and reopened after a failure.
 *
 * <p>As with a real channel, listeners are always called from a separate event. Calls that start without a connection
 * wait for it, and fail if it cannot be opened.
 */
public final class SimulatedChannel extends ManagedChannel implements SimulatedConnection.Receiver {
    private final SimulatedNetwork network;
    private final SimulatedProcess process;
    private final String address;
    private final Supplier<Attributes> caller;
    private final boolean serialised;
    private final SimulatedConnection.Keepalive watch;
    private final Map<Integer, Call<?, ?>> calls = new LinkedHashMap<>();
    private SimulatedConnection.@Nullable End end;
    private boolean connecting;
    private boolean shutdown;
    private int lastStream;

    public SimulatedChannel(
            SimulatedNetwork network,
            SimulatedProcess process,
            String address,
            Supplier<Attributes> caller,
            boolean serialised,
            SimulatedConnection.Keepalive watch) {
        this.network = network;
        this.process = process;
        this.address = address;
        this.caller = caller;
        this.serialised = serialised;
        this.watch = watch;
    }

    @Override
    public <Q, A> ClientCall<Q, A> newCall(MethodDescriptor<Q, A> method, CallOptions options) {
        return new Call<>(method, options);
    }

    @Override
    public String authority() {
        return address;
    }

    private void connect() {
        if (connecting || end != null) {
            return;
        }
        connecting = true;
        network.connect(process, address, caller.get(), this::connected, this::failed);
    }

    private void connected(SimulatedConnection.End made) {
        connecting = false;
        if (shutdown) {
            made.close();
            return;
        }
        end = made;
        made.watch = watch;
        made.onReceive(this);
        for (Call<?, ?> call : List.copyOf(calls.values())) {
            call.connected(made);
        }
    }

    private void failed(Status status) {
        connecting = false;
        failAll(status);
    }

    private void failAll(Status status) {
        for (Call<?, ?> call : new ArrayList<>(calls.values())) {
            call.over(status, new Metadata());
        }
    }

    @Override
    public void received(SimulatedConnection.Frame frame) {
        Rpc.RpcFrame rpc = (Rpc.RpcFrame) frame;
        Call<?, ?> call = calls.get(rpc.stream());
        if (call != null) {
            call.context.run(() -> call.received(rpc));
        }
    }

    @Override
    public void broken(Status reason) {
        end = null;
        failAll(reason);
    }

    @Override
    public ManagedChannel shutdown() {
        return shutdownNow();
    }

    @Override
    public ManagedChannel shutdownNow() {
        if (!shutdown) {
            shutdown = true;
            failAll(Status.UNAVAILABLE.withDescription("Channel shutdownNow invoked"));
            if (end != null) {
                end.close();
                end = null;
            }
        }
        return this;
    }

    @Override
    public boolean isShutdown() {
        return shutdown;
    }

    @Override
    public boolean isTerminated() {
        return shutdown;
    }

    @Override
    public boolean awaitTermination(long timeout, TimeUnit unit) {
        return shutdown;
    }

    private final class Call<Q, A> extends ClientCall<Q, A> {
        private final MethodDescriptor<Q, A> method;
        private final CallOptions options;
        private final ArrayDeque<SimulatedConnection.Frame> unsent = new ArrayDeque<>();
        private final ArrayDeque<A> arrived = new ArrayDeque<>();
        private int stream;
        private ClientCall.@Nullable Listener<A> listener;
        private int requested;
        private int unread;
        private boolean linked;
        private boolean closed;
        private @Nullable Status ending;
        private Metadata trailers = new Metadata();
        private VirtualTime.@Nullable Event deadline;
        /** A call started within a server call is cancelled with that call's context. */
        private final Context context = Context.current();

        private final Context.CancellationListener cancellation =
                ended -> abandon(Status.CANCELLED.withDescription("parent call ended"));

        Call(MethodDescriptor<Q, A> method, CallOptions options) {
            this.method = method;
            this.options = options;
        }

        @Override
        public void start(Listener<A> responseListener, Metadata headers) {
            listener = responseListener;
            stream = ++lastStream;
            if (shutdown) {
                closed = true;
                dispatch(() -> responseListener.onClose(
                        Status.UNAVAILABLE.withDescription("Channel shutdown invoked"), new Metadata()));
                return;
            }
            long timeout = 0;
            if (options.getDeadline() != null) {
                timeout = options.getDeadline().timeRemaining(TimeUnit.NANOSECONDS);
                if (timeout <= 0) {
                    closed = true;
                    dispatch(() -> responseListener.onClose(Status.DEADLINE_EXCEEDED, new Metadata()));
                    return;
                }
                deadline = network.time()
                        .afterNanos(
                                timeout,
                                () -> process.run(
                                        () -> abandon(Status.DEADLINE_EXCEEDED.withDescription("deadline exceeded"))));
            }
            if (context.isCancelled()) {
                closed = true;
                dispatch(() -> responseListener.onClose(
                        Status.CANCELLED.withDescription("parent call ended"), new Metadata()));
                return;
            }
            context.addListener(cancellation, Runnable::run);
            calls.put(stream, this);
            send(new Rpc.Open(stream, method.getFullMethodName(), Rpc.copy(headers), timeout));
            SimulatedConnection.End now = end;
            if (now != null) {
                connected(now);
            } else {
                connect();
            }
        }

        private void dispatch(Runnable what) {
            network.time().afterNanos(0, () -> process.run(() -> context.run(what)));
        }

        private void connected(SimulatedConnection.End made) {
            linked = true;
            while (!unsent.isEmpty()) {
                made.send(unsent.remove());
            }
            if (listener != null && isReady()) {
                Listener<A> current = listener;
                dispatch(() -> {
                    if (!closed) {
                        current.onReady();
                    }
                });
            }
        }

        private void send(SimulatedConnection.Frame frame) {
            SimulatedConnection.End now = end;
            if (linked && now != null) {
                now.send(frame);
            } else {
                unsent.add(frame);
            }
        }

        @Override
        public void request(int count) {
            requested += count;
            // The end of the stream is also delivered in a separate event.
            if (!arrived.isEmpty() || ending != null) {
                dispatch(this::deliver);
            }
        }

        @Override
        public void cancel(@Nullable String message, @Nullable Throwable cause) {
            abandon(Status.CANCELLED.withDescription(message).withCause(cause));
        }

        private void abandon(Status status) {
            if (!closed) {
                send(new Rpc.Cancel(stream));
                over(status, new Metadata());
            }
        }

        /** Closes the client side of the call. */
        private void over(Status status, Metadata trailing) {
            if (closed) {
                return;
            }
            closed = true;
            calls.remove(stream);
            context.removeListener(cancellation);
            if (deadline != null) {
                deadline.cancel();
            }
            Listener<A> current = listener;
            if (current != null) {
                dispatch(() -> current.onClose(status, trailing));
            }
        }

        @Override
        public void halfClose() {
            if (!closed) {
                send(new Rpc.HalfClose(stream));
            }
        }

        @Override
        public void sendMessage(Q message) {
            if (!closed) {
                unread++;
                SimulatedHost host = process.host();
                if (message instanceof UpdateTaskStatusRequest
                        && end != null
                        && host.reportsUntilLoss > 0
                        && --host.reportsUntilLoss == 0) {
                    network.dropAndReset(end);
                }
                send(new Rpc.Message(
                        stream, Rpc.roundTrip(serialised ? method.getRequestMarshaller() : null, message)));
            }
        }

        @Override
        public boolean isReady() {
            return linked && !closed && unread < Rpc.WINDOW_MESSAGES;
        }

        @SuppressWarnings("unchecked")
        private void received(Rpc.RpcFrame frame) {
            Listener<A> current = listener;
            if (current == null) {
                return;
            }
            switch (frame) {
                case Rpc.Headers headers -> current.onHeaders(headers.headers());
                case Rpc.Message message -> {
                    arrived.add((A) message.message());
                    deliver();
                }
                case Rpc.WindowUpdate taken -> {
                    boolean before = isReady();
                    unread--;
                    if (!before && isReady()) {
                        current.onReady();
                    }
                }
                case Rpc.Close close -> {
                    ending = close.status();
                    trailers = close.trailers();
                    deliver();
                }
                case Rpc.Open open -> throw new IllegalStateException("a server opened a call");
                case Rpc.HalfClose half -> throw new IllegalStateException("a server half closed a call");
                case Rpc.Cancel cancel -> throw new IllegalStateException("a server cancelled a call");
            }
        }

        private void deliver() {
            Listener<A> current = listener;
            while (current != null && !closed && requested > 0 && !arrived.isEmpty()) {
                requested--;
                A message = arrived.remove();
                send(new Rpc.WindowUpdate(stream));
                current.onMessage(message);
            }
            if (!closed && arrived.isEmpty() && ending != null) {
                over(ending, trailers);
            }
        }
    }
}
