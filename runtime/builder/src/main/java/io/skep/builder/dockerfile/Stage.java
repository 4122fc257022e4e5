package io.skep.builder.dockerfile;

import java.util.List;

/**
 * A build stage: a FROM instruction and the commands up to the next one.
 *
 * @param name in lower case, or empty
 * @param base an earlier stage, an image or scratch; variables are not expanded
 * @param platform the requested platform of the base image, or empty
 * @param text the FROM instruction as written
 */
public record Stage(
        int index, String name, String base, String platform, String text, LineRange lines, List<Entry> entries) {
    /** A command and its location. */
    public record Entry(DockerfileCommand command, String text, LineRange lines) {}
}
