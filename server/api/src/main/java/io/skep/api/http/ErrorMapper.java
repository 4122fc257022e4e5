package io.skep.api.http;

import com.google.protobuf.ByteString;
import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.ErrorCode;
import io.skep.apitypes.ErrorResponse;
import io.skep.common.EngineException;
import io.skep.common.RpcErrors;
import io.skep.control.model.CommandException;
import io.skep.node.SwarmException;
import java.util.Locale;
import java.util.Objects;

/** Maps command, swarm and engine errors to HTTP statuses and messages. */
public final class ErrorMapper {

    private ErrorMapper() {}

    /** @param path without the API version; only Docker's endpoints have the gRPC prefix in their messages */
    static Reply reply(CommandException refusal, String path) {
        boolean plain = path.startsWith(ApiRoute.PREFIX) || path.startsWith("/v2/");
        return Reply.error(status(refusal.code()), refusal.errorCode(), plain ? refusal.text() : text(refusal));
    }

    /**
     * Gives an error of Skep's own endpoints the code of its status, unless it has one. Docker's keep Docker's body.
     */
    public static Reply.Buffered withCode(String uri, Reply.Buffered reply) {
        if (reply.status() < 400 || reply.body().isEmpty() || !Router.isSkepRoute(uri)) {
            return reply;
        }
        ErrorResponse error = ErrorResponse.parse(reply.body().toByteArray());
        byte[] body = JsonOut.of(new ErrorResponse(
                error.message(), Objects.requireNonNullElse(error.code(), ErrorCode.ofStatus(reply.status()))));
        return new Reply.Buffered(reply.status(), "application/json", ByteString.copyFrom(body), reply.headers());
    }

    /** Describes an unexpected failure without Java class names. The caller logs the stack trace. */
    public static String internalError(Throwable failure) {
        Throwable cause = failure;
        while (cause.getCause() != null && cause.getCause().toString().equals(cause.getMessage())) {
            cause = cause.getCause();
        }
        if (String.valueOf(cause.getMessage()).toLowerCase(Locale.ROOT).contains("no space left on device")) {
            return "this node's disk is full; delete some files outside Skep, because even a removal needs a little"
                    + " space: " + cause.getMessage();
        }
        return cause.getMessage() == null
                ? "internal error; see the skepd log"
                : "internal error: " + cause.getMessage();
    }

    static Reply reply(EngineException refusal) {
        int status = status(refusal.kind());
        return status == 304 ? Reply.empty(status) : Reply.error(status, refusal.text());
    }

    private static int status(EngineException.Kind kind) {
        return switch (kind) {
            case INVALID -> 400;
            case NOT_FOUND -> 404;
            case CONFLICT -> 409;
            case NOT_MODIFIED -> 304;
            case FORBIDDEN -> 403;
            case UNAUTHORIZED -> 401;
            case TOO_MANY_REQUESTS -> 429;
            case NOT_IMPLEMENTED -> 501;
            case UNAVAILABLE -> 503;
            case INTERNAL -> 500;
        };
    }

    static Reply reply(SwarmException refusal) {
        int status = switch (refusal.kind()) {
            case INVALID -> 400;
            case UNAUTHORIZED -> 401;
            case FORBIDDEN -> 403;
            case NOT_FOUND -> 404;
            case CONFLICT -> 409;
            case NOT_IMPLEMENTED -> 501;
            case UNAVAILABLE -> 503;
            case INTERNAL -> 500;
        };
        return Reply.error(status, refusal.errorCode(), String.valueOf(refusal.getMessage()));
    }

    public static int status(CommandException.Code code) {
        return switch (code) {
            case INVALID_ARGUMENT, FAILED_PRECONDITION -> 400;
            case NOT_FOUND -> 404;
            case ALREADY_EXISTS -> 409;
            case PERMISSION_DENIED -> 403;
            case UNIMPLEMENTED -> 501;
            case UNAVAILABLE -> 503;
            case UNKNOWN, ABORTED, RESOURCE_EXHAUSTED -> 500;
        };
    }

    /** Returns the text with the prefix that gRPC gives errors in Go, which scripts look for. */
    static String text(CommandException refusal) {
        // Docker reports a missing leader as an error without code.
        CommandException.Code code =
                refusal.errorCode() == ErrorCode.NO_LEADER ? CommandException.Code.UNKNOWN : refusal.code();
        return RpcErrors.format(code.name(), refusal.text());
    }
}
