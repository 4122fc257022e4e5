package io.skep.simulation.environment;

import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.io.IOException;
import java.io.InputStream;
import org.jspecify.annotations.Nullable;

/** The gRPC frames on a simulated connection. */
final class Rpc {
    /** The flow control window: a stream is not ready while this many messages are in flight or unread. */
    static final int WINDOW_MESSAGES = 4;

    private Rpc() {}

    sealed interface RpcFrame extends SimulatedConnection.Frame {
        int stream();
    }

    /** Starts a call; {@code timeoutNanos} is its remaining time, or 0 for no deadline. */
    record Open(int stream, String method, Metadata headers, long timeoutNanos) implements RpcFrame {}

    record Message(int stream, Object message) implements RpcFrame {}

    /** A flow control credit: the receiver has consumed one message. */
    record WindowUpdate(int stream) implements RpcFrame {}

    record HalfClose(int stream) implements RpcFrame {}

    record Cancel(int stream) implements RpcFrame {}

    record Headers(int stream, Metadata headers) implements RpcFrame {}

    record Close(int stream, Status status, Metadata trailers) implements RpcFrame {}

    /** Copies metadata, so that sender and receiver do not share it. */
    static Metadata copy(Metadata metadata) {
        Metadata copied = new Metadata();
        copied.merge(metadata);
        return copied;
    }

    /** Strips the cause, which gRPC does not transmit. */
    static Status withoutCause(Status status) {
        return status.withCause(null);
    }

    /** Serializes and parses a message if a marshaller is given. Messages are immutable, so only some runs do this. */
    static <T> Object roundTrip(MethodDescriptor.@Nullable Marshaller<T> marshaller, T message) {
        if (marshaller == null) {
            return message;
        }
        try (InputStream bytes = marshaller.stream(message)) {
            return marshaller.parse(bytes);
        } catch (IOException e) {
            throw new IllegalStateException(e);
        }
    }
}
