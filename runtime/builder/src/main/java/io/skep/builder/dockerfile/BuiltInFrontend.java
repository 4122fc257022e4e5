package io.skep.builder.dockerfile;

import java.util.regex.Pattern;

/**
 * Validates the frontend that a {@code syntax} directive selects. Every version of {@code docker/dockerfile} maps to
 * the built-in frontend.
 */
public final class BuiltInFrontend {
    /** Matches the image in any registry or mirror. */
    private static final Pattern BUILT_IN =
            Pattern.compile("(?:\\S+/)?docker/dockerfile(?:-upstream)?(?:[:@\\s].*)?|dockerfile\\.v0");

    private BuiltInFrontend() {}

    /**
     * Validates the name of a frontend image.
     *
     * @throws DockerfileException if it is not a Dockerfile frontend
     */
    public static void requireSupported(String name, LineRange lines) {
        if (!BUILT_IN.matcher(name).matches()) {
            throw new DockerfileException(
                    "frontend \"" + name
                            + "\" is not supported: Skep has a built-in Dockerfile frontend; use docker/dockerfile:1"
                            + " or omit the syntax setting",
                    lines);
        }
    }
}
