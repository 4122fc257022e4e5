package io.skep.apitypes;

import static java.util.Objects.requireNonNullElse;

import io.skep.apitypes.json.JsonDecoder;
import io.skep.apitypes.json.JsonName;
import io.skep.common.json.JsonView;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * The body of every error.
 *
 * @param message what failed, why, and how to fix it; for people, and may change
 * @param code for programs; absent on Docker's endpoints unless it says more than the status
 */
public record ErrorResponse(
        @JsonName("message") String message,
        @JsonName("code") @Nullable ErrorCode code) {
    private static final int TEXT_BYTES_MAX = 500;

    /** Reads an error. The start of a body that is not JSON becomes the message. */
    public static ErrorResponse parse(byte[] body) {
        try {
            return JsonDecoder.read(ErrorResponse.class, JsonView.read(body));
        } catch (IOException _) {
            return new ErrorResponse(
                    new String(body, 0, Math.min(body.length, TEXT_BYTES_MAX), StandardCharsets.UTF_8).strip(), null);
        }
    }

    /** Returns the code, also if the peer sent none. */
    public ErrorCode codeFor(int status) {
        return code != null ? code : requireNonNullElse(DockerErrors.codeOf(message), ErrorCode.ofStatus(status));
    }
}
