package io.skep.apitypes.stack;

import io.skep.apitypes.json.JsonName;
import io.skep.apitypes.json.OmitEmpty;
import org.jspecify.annotations.Nullable;

/**
 * One line of a build's response: output, the result or an error.
 *
 * @param stream output of the build
 * @param aux the result
 * @param errorDetail the details of {@code error}
 * @param error why the build failed
 */
public record BuildOutputLine(
        @JsonName("stream") @Nullable String stream,
        @JsonName("aux") @Nullable Image aux,
        @JsonName("errorDetail") @Nullable Failure errorDetail,
        @JsonName("error") @Nullable String error) {
    /**
     * The built image.
     *
     * @param id its digest
     */
    public record Image(String id) {}

    /**
     * Why a build failed.
     *
     * @param code the exit code of the failed step
     * @param nodeLost whether the nodes that ran the build became unreachable
     * @param message the same as {@code error}
     */
    public record Failure(
            @JsonName("code") @OmitEmpty int code,
            @JsonName("nodeLost") @OmitEmpty boolean nodeLost,
            @JsonName("message") String message) {}

    public static BuildOutputLine output(String text) {
        return new BuildOutputLine(text, null, null, null);
    }

    public static BuildOutputLine built(String digest) {
        return new BuildOutputLine(null, new Image(digest), null, null);
    }

    public static BuildOutputLine failed(Failure failure) {
        return new BuildOutputLine(null, null, failure, failure.message());
    }
}
