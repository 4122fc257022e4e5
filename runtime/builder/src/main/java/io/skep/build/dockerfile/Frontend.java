package io.skep.build.dockerfile;

import java.util.regex.Pattern;

/** The language that a file says it is written in. Every version of Docker's own means the one that is built in. */
public final class Frontend {
    /** From whatever registry or mirror. */
    private static final Pattern BUILT_IN =
            Pattern.compile("(?:\\S+/)?docker/dockerfile(?:-upstream)?(?:[:@\\s].*)?|dockerfile\\.v0");

    private Frontend() {}

    /**
     * Takes the name of a frontend's image.
     *
     * @throws DockerfileException when it is that of another language
     */
    public static void require(String name, Lines lines) {
        if (!BUILT_IN.matcher(name).matches()) {
            throw new DockerfileException(
                    "the frontend \"" + name
                            + "\" is not there: Skep builds Dockerfiles with its own; name docker/dockerfile:1, or none",
                    lines);
        }
    }
}
