package io.skep.linux;

import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Compares kernel releases such as {@code 6.12.0-rpi}. */
public final class KernelVersion {
    /** The fix for a kernel that is too old. */
    public static final String UPGRADE = "upgrade to Linux 5.6 or newer (Ubuntu 20.04: linux-generic-hwe-20.04)";

    private static final Pattern RELEASE = Pattern.compile("(\\d{1,3})\\.(\\d{1,3})");

    private KernelVersion() {}

    /** Returns whether a release is older than a version; one that cannot be parsed is not. */
    public static boolean isOlder(String release, int major, int minor) {
        Matcher numbers = RELEASE.matcher(release);
        return numbers.lookingAt()
                && Integer.parseInt(numbers.group(1)) * 1000 + Integer.parseInt(numbers.group(2))
                        < major * 1000 + minor;
    }

    /** Returns why containers fail on a release, if they do. */
    public static Optional<String> problem(String release) {
        return isOlder(release, 5, 6)
                ? Optional.of("Linux " + release + " lacks openat2, which Skep needs to access container files")
                : Optional.empty();
    }

    /** Returns the problem of the running kernel with its fix. */
    public static Optional<String> warning() {
        return problem(System.getProperty("os.version")).map(problem -> problem + ": " + UPGRADE);
    }
}
