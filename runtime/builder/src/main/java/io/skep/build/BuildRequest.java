package io.skep.build;

import io.skep.build.dockerfile.Lines;
import java.time.DateTimeException;
import java.time.Instant;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * What is asked for beside the Dockerfile.
 *
 * @param target name or number of a stage, or empty for the last one
 * @param arguments for ARG; null for one that is named and not set
 * @param labels of the image; they win over those of the Dockerfile
 * @param platform such as linux/arm64, or empty for that of this host
 * @param hostPlatform that of this host
 * @param contexts what names stand for instead of stages and images: {@code docker-image://NAME}, {@code local:NAME}
 *     for a folder of the client's, or an address
 */
public record BuildRequest(
        String target,
        Map<String, @Nullable String> arguments,
        Map<String, String> labels,
        String platform,
        String hostPlatform,
        Map<String, String> contexts) {
    private static final String DATE = "SOURCE_DATE_EPOCH";

    /** Returns the same as a builder would be asked that has the platform itself. */
    public BuildRequest onItsPlatform() {
        return new BuildRequest(target, arguments, labels, platform, platform, contexts);
    }

    /**
     * Returns what the image is to be dated, or null for now.
     *
     * @throws BuildException when it is no number of seconds
     */
    public @Nullable Instant date() {
        String seconds = arguments.get(DATE);
        if (seconds == null || seconds.isEmpty()) {
            return null;
        }
        try {
            return Instant.ofEpochSecond(Long.parseLong(seconds));
        } catch (NumberFormatException | DateTimeException e) {
            throw new BuildException("invalid " + DATE + ": " + seconds + " is no number of seconds", Lines.NONE);
        }
    }
}
