package io.skep.engine.volume.shipped;

import io.skep.linux.OpenDirectory;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The record of the version that a volume has, stored on its root directory.
 *
 * @param tree the last tree that was applied completely, or {@link #NO_TREE}
 * @param overwrite the highest overwrite counter that was applied
 * @param owner the user who was given the shipped files, or {@link #NO_OWNER}
 */
record AppliedVersion(Phase phase, String tree, long overwrite, long owner) {
    static final String NO_TREE = "-";
    static final long NO_OWNER = -1;

    private static final String ATTRIBUTE = "trusted.skep.files";
    private static final Pattern FORMAT =
            Pattern.compile("(FILLING|UPDATING|COMPLETE) (-|sha256:[0-9a-f]{64}) ([0-9]{1,18}) (-1|[0-9]{1,10})");

    /** The names are stored. */
    enum Phase {
        /** The volume was empty, and may have only a part of its seed. */
        FILLING,
        /** Some files may be of another tree. */
        UPDATING,
        COMPLETE
    }

    static @Nullable AppliedVersion read(OpenDirectory root) throws IOException {
        byte[] value = root.attribute(".", ATTRIBUTE);
        Matcher fields = FORMAT.matcher(value == null ? "" : new String(value, StandardCharsets.US_ASCII));
        return fields.matches()
                ? new AppliedVersion(
                        Phase.valueOf(fields.group(1)),
                        fields.group(2),
                        Long.parseLong(fields.group(3)),
                        Long.parseLong(fields.group(4)))
                : null;
    }

    /** Returns when the record is on disk. */
    void write(OpenDirectory root) throws IOException {
        String text = phase + " " + tree + " " + overwrite + " " + owner;
        root.setAttribute(".", ATTRIBUTE, text.getBytes(StandardCharsets.US_ASCII));
        root.sync();
    }

    AppliedVersion withPhase(Phase next) {
        return new AppliedVersion(next, tree, overwrite, owner);
    }

    AppliedVersion withOwner(long next) {
        return new AppliedVersion(phase, tree, overwrite, next);
    }
}
