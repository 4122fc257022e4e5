package io.skep.build.dockerfile;

import java.util.List;

/**
 * What stands between one FROM and the next.
 *
 * @param name in lower case, or empty
 * @param base an earlier stage, an image or scratch; with its variables
 * @param platform as wanted for the base, or empty
 * @param text FROM as it is written
 */
public record Stage(
        int index, String name, String base, String platform, String text, Lines lines, List<Entry> entries) {
    /** A command and where it stands. */
    public record Entry(Command command, String text, Lines lines) {}
}
