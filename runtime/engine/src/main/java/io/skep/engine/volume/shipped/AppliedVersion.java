package io.skep.engine.volume.shipped;

import io.skep.engine.volume.shipped.ShippedVersion.Edits;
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
 * @param edits those that belong to that tree's version
 * @param overwrite the highest overwrite counter that was applied
 * @param owner the user who was given the shipped files, or {@link #NO_OWNER}
 */
record AppliedVersion(Phase phase, String tree, long overwrite, long owner, Edits edits) {
    static final String NO_TREE = "-";
    static final long NO_OWNER = -1;

    private static final String ATTRIBUTE = "trusted.skep.files";
    private static final Pattern FORMAT =
            Pattern.compile("(FILLING|UPDATING|COMPLETE) (-|sha256:[0-9a-f]{64}) ([0-9]{1,18}) (-1|[0-9]{1,10})");

    private static final String EDITS_ATTRIBUTE = "trusted.skep.edits";

    private static final Pattern EDITS_FORMAT =
            Pattern.compile("([0-9]{1,18}) (-|sha256:[0-9a-f]{64}) (-|sha256:[0-9a-f]{64})");

    /** The names are stored. */
    enum Phase {
        /** The volume was empty, and may have only a part of its seed. */
        FILLING,
        /** Some files may be of another tree. */
        UPDATING,
        COMPLETE
    }

    static @Nullable AppliedVersion read(OpenDirectory root) throws IOException {
        Matcher fields = FORMAT.matcher(attribute(root, ATTRIBUTE));
        Matcher edits = EDITS_FORMAT.matcher(attribute(root, EDITS_ATTRIBUTE));
        return fields.matches()
                ? new AppliedVersion(
                        Phase.valueOf(fields.group(1)),
                        fields.group(2),
                        Long.parseLong(fields.group(3)),
                        Long.parseLong(fields.group(4)),
                        edits.matches()
                                ? new Edits(Long.parseLong(edits.group(1)), edits.group(2), edits.group(3))
                                : Edits.NONE)
                : null;
    }

    private static String attribute(OpenDirectory root, String name) throws IOException {
        byte[] value = root.attribute(".", name);
        return value == null ? "" : new String(value, StandardCharsets.US_ASCII);
    }

    /** Returns when the record is on disk. */
    void write(OpenDirectory root) throws IOException {
        if (!edits.equals(Edits.NONE) || !attribute(root, EDITS_ATTRIBUTE).isEmpty()) {
            String text = edits.revision() + " " + edits.untracked() + " " + edits.removed();
            root.setAttribute(".", EDITS_ATTRIBUTE, text.getBytes(StandardCharsets.US_ASCII));
        }
        String text = phase + " " + tree + " " + overwrite + " " + owner;
        root.setAttribute(".", ATTRIBUTE, text.getBytes(StandardCharsets.US_ASCII));
        root.sync();
    }

    boolean isComplete(ShippedVersion version) {
        return phase == Phase.COMPLETE && tree.equals(version.tree()) && edits.equals(version.edits());
    }

    AppliedVersion withPhase(Phase next) {
        return new AppliedVersion(next, tree, overwrite, owner, edits);
    }

    AppliedVersion withOwner(long next) {
        return new AppliedVersion(phase, tree, overwrite, next, edits);
    }
}
