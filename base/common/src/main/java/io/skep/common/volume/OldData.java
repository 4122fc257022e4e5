package io.skep.common.volume;

import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Locale;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The names of old data, which is what a restore, a rollback, an import or a failover has replaced. It has the name of
 * its volume or host path with a suffix; inside a mount point, only the suffix. The name also identifies the old data
 * of earlier releases. It is never enough to leave a file out of a move or a standby's copy.
 */
public final class OldData {
    /** The start of the name of a directory with the copies of a host path from before updates. */
    public static final String UPDATE_COPIES = ".skep-copies-";

    private static final int NAME_LENGTH_MAX = 200;
    private static final DateTimeFormatter TIME =
            DateTimeFormatter.ofPattern("uuuuMMdd'T'HHmmss'Z'", Locale.ROOT).withZone(ZoneOffset.UTC);
    private static final Pattern NAME = Pattern.compile("(?s)(.*)\\.(replaced|failed)-[0-9]{8}T[0-9]{6}Z(-[0-9]+)?");

    /** Why the data was replaced. */
    public enum Cause {
        REPLACED,
        /** A failed update has written it. */
        FAILED;

        public String suffix(Instant time) {
            return "." + name().toLowerCase(Locale.ROOT) + "-" + TIME.format(time);
        }
    }

    private OldData() {}

    /** Returns the suffix for data that this host replaces now. */
    public static String replacedSuffix() {
        return Cause.REPLACED.suffix(Instant.now());
    }

    /** Returns the name of the volume for the old data of another, within the limit on a name's length. */
    public static String volumeName(String volume, String suffix) {
        return volume.substring(0, Math.min(volume.length(), NAME_LENGTH_MAX)) + suffix;
    }

    /** Returns a name, with a number if it is taken. */
    public static String unused(String first, Predicate<String> isTaken) {
        String name = first;
        for (int count = 2; isTaken.test(name); count++) {
            name = first + "-" + count;
        }
        return name;
    }

    public static boolean isName(String name) {
        return NAME.matcher(name).matches();
    }

    /** Returns whether a name is that of the old data of an original, which is empty inside a mount point. */
    public static boolean isOf(String original, String name) {
        return isName(name) && originalName(name).equals(original);
    }

    /** Returns a name without the suffix of old data, if it has one. */
    public static String originalName(String name) {
        Matcher matcher = NAME.matcher(name);
        return matcher.matches() ? matcher.group(1) : name;
    }
}
