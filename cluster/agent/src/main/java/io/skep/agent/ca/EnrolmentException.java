package io.skep.agent.ca;

import io.grpc.Status;
import io.netty.channel.ConnectTimeoutException;
import io.skep.agent.transport.ManagerChannels;
import java.net.ConnectException;
import java.net.NoRouteToHostException;
import java.net.UnknownHostException;
import java.util.Locale;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Thrown when a node fails to join a cluster. The message is for the user, and matches Docker's where Docker has one.
 */
public final class EnrolmentException extends Exception {
    private final Status.@Nullable Code code;

    EnrolmentException(String message, @Nullable Throwable cause) {
        super(message, cause);
        this.code = null;
    }

    private EnrolmentException(Status.Code code, String message, Throwable cause) {
        super(message, cause);
        this.code = code;
    }

    /** Wraps a failed RPC to a manager. */
    static EnrolmentException of(String address, Throwable failure) {
        Status status = Status.fromThrowable(failure);
        String text = status.getDescription() == null ? String.valueOf(status.getCode()) : status.getDescription();
        for (Throwable cause = status.getCause(); cause != null; cause = cause.getCause()) {
            String reason = dialError(cause);
            if (reason != null) {
                String host = ManagerChannels.parse(address).toString();
                text = "connection error: desc = \"transport: Error while dialing: dial tcp "
                        + host.substring(host.lastIndexOf('/') + 1) + ": " + reason + "\"";
                break;
            }
            if (cause.getCause() == null && status.getCode() == Status.Code.UNAVAILABLE) {
                text += ": " + (cause.getMessage() == null ? "the connection was closed" : cause.getMessage());
            }
        }
        return new EnrolmentException(status.getCode(), text, failure);
    }

    /** Returns Docker's text for a failure to connect, or null for other failures. */
    private static @Nullable String dialError(Throwable cause) {
        return switch (cause) {
            case ConnectTimeoutException _ -> "i/o timeout";
            case NoRouteToHostException _ -> "connect: no route to host";
            case UnknownHostException _ -> "no such host";
            case ConnectException _ ->
                String.valueOf(cause.getMessage()).toLowerCase(Locale.ROOT).contains("unreachable")
                        ? "connect: network is unreachable"
                        : "connect: connection refused";
            default -> null;
        };
    }

    /** Returns the gRPC code if the manager or the connection failed; empty if this node rejected the join. */
    public Optional<Status.Code> code() {
        return Optional.ofNullable(code);
    }

    /** Returns whether a retry may succeed. */
    boolean isTransient() {
        return switch (code) {
            case null -> false;
            case INVALID_ARGUMENT, PERMISSION_DENIED, FAILED_PRECONDITION, UNAUTHENTICATED, UNIMPLEMENTED -> false;
            default -> true;
        };
    }
}
