package io.skep.provision.host;

import io.skep.common.SupportedReleases;
import java.time.Instant;
import java.util.Arrays;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The version of a package or an installation of Skep.
 *
 * @param number such as {@code 0.7.0} or {@code 0.7.0-SNAPSHOT}; empty if unknown
 * @param build the name of its directory under {@code program}, which is the build time in nanoseconds
 */
public record SkepVersion(String number, String build) {

    private static final Pattern NUMBER = Pattern.compile("(\\d{1,9})\\.(\\d{1,9})\\.(\\d{1,9})(-.*)?");

    /** Returns whether this is known to be older. The build time orders only builds of one version. */
    public boolean isOlderThan(SkepVersion other) {
        int[] own = parts();
        int[] others = other.parts();
        int order = own.length == 0 || others.length == 0 ? 0 : Arrays.compare(own, others);
        return order != 0 ? order < 0 : hasBuildTime() && other.hasBuildTime() && build.compareTo(other.build) < 0;
    }

    /** Returns whether this is known to be older than {@link SupportedReleases#OLDEST}. */
    public boolean isUnsupported() {
        return SupportedReleases.isTooOld(number);
    }

    /** Returns the version for a message, with the build time if nothing else distinguishes it from the other. */
    public String textBeside(SkepVersion other) {
        return number.equals(other.number) && hasBuildTime()
                ? text() + " of " + Instant.ofEpochSecond(Long.parseLong(build.substring(0, 10)))
                : text();
    }

    public String text() {
        return number.isEmpty() ? "(unknown version)" : number;
    }

    private boolean hasBuildTime() {
        return build.matches("\\d{19}");
    }

    /** The last part sorts a release after its snapshots. */
    private int[] parts() {
        Matcher parts = NUMBER.matcher(number);
        return parts.matches()
                ? new int[] {
                    Integer.parseInt(parts.group(1)),
                    Integer.parseInt(parts.group(2)),
                    Integer.parseInt(parts.group(3)),
                    parts.group(4) == null ? 1 : 0
                }
                : new int[0];
    }
}
