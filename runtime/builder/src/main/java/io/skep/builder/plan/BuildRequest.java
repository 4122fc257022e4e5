package io.skep.builder.plan;

import io.skep.builder.dockerfile.LineRange;
import java.time.DateTimeException;
import java.time.Instant;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The options of a build, apart from the Dockerfile.
 *
 * @param target stage name or index; empty for the last stage
 * @param arguments build arguments; the value is null for one that is named but not set
 * @param labels image labels, which override those of the Dockerfile
 * @param platform the target platform, such as linux/arm64; empty for the host platform
 * @param hostPlatform the platform of this host
 * @param contexts named contexts that override stages and images: {@code docker-image://NAME}, {@code local:NAME} for a
 *     client directory, or a URL
 */
public record BuildRequest(
        String target,
        Map<String, @Nullable String> arguments,
        Map<String, String> labels,
        String platform,
        String hostPlatform,
        Map<String, String> contexts) {
    private static final String DATE = "SOURCE_DATE_EPOCH";

    /** Returns this request as it would run on a host of the target platform. */
    public BuildRequest asNativeBuild() {
        return new BuildRequest(target, arguments, labels, platform, platform, contexts);
    }

    /**
     * Returns SOURCE_DATE_EPOCH, or null if it is unset.
     *
     * @throws BuildException if it is not a number of seconds
     */
    public @Nullable Instant sourceDateEpoch() {
        String seconds = arguments.get(DATE);
        if (seconds == null || seconds.isEmpty()) {
            return null;
        }
        try {
            return Instant.ofEpochSecond(Long.parseLong(seconds));
        } catch (NumberFormatException | DateTimeException e) {
            throw new BuildException(
                    "invalid " + DATE + " \"" + seconds + "\": expected a number of seconds", LineRange.NONE);
        }
    }
}
