package io.skep.control.model;

import io.skep.wire.Platform;
import java.util.List;
import java.util.Locale;
import java.util.Set;

/**
 * Matches image platforms against node platforms, normalizing architecture aliases.
 *
 * <p>Kernels report {@code x86_64} or {@code armv7l}, where images say {@code amd64} or {@code arm/v7}. A 32-bit ARM
 * node runs images of its own and older variants. If the image or the node does not specify a variant, they are assumed
 * to match.
 */
public final class PlatformMatcher {
    private static final int VARIANT_UNKNOWN = -1;
    private static final Set<String> OPERATING_SYSTEMS = Set.of("linux", "windows", "darwin", "freebsd");

    /**
     * A normalized platform.
     *
     * @param os lower case; empty if unknown
     * @param architecture the OCI name; empty if unknown
     * @param variant the 32-bit ARM variant, 5 to 7
     */
    private record NormalizedPlatform(String os, String architecture, int variant) {}

    private PlatformMatcher() {}

    /** Returns whether a node fits one of the wanted platforms, or none is wanted. */
    public static boolean match(List<Platform> wanted, Platform node) {
        if (wanted.isEmpty()) {
            return true;
        }
        NormalizedPlatform actual = normal(node);
        for (Platform platform : wanted) {
            if (fits(normal(platform), actual)) {
                return true;
            }
        }
        return false;
    }

    private static boolean fits(NormalizedPlatform wanted, NormalizedPlatform actual) {
        boolean osFits = wanted.os().isEmpty() || wanted.os().equals(actual.os());
        boolean architectureFits =
                wanted.architecture().isEmpty() || wanted.architecture().equals(actual.architecture());
        return osFits && architectureFits && variantFits(wanted.variant(), actual.variant());
    }

    private static boolean variantFits(int wanted, int actual) {
        return wanted == VARIANT_UNKNOWN || actual == VARIANT_UNKNOWN || wanted <= actual;
    }

    private static NormalizedPlatform normal(Platform platform) {
        String os = platform.getOs().toLowerCase(Locale.ROOT);
        String architecture = platform.getArchitecture().toLowerCase(Locale.ROOT);
        int slash = architecture.indexOf('/');
        if (slash > 0 && OPERATING_SYSTEMS.contains(architecture.substring(0, slash))) {
            os = os.isEmpty() ? architecture.substring(0, slash) : os;
            architecture = architecture.substring(slash + 1);
        }
        return switch (architecture) {
            case "x86_64", "x86-64", "amd64" -> new NormalizedPlatform(os, "amd64", VARIANT_UNKNOWN);
            case "aarch64", "arm64", "arm64/v8", "armv8l", "armv8b" ->
                new NormalizedPlatform(os, "arm64", VARIANT_UNKNOWN);
            case "i386", "i486", "i586", "i686", "x86", "386" -> new NormalizedPlatform(os, "386", VARIANT_UNKNOWN);
            case "armhf" -> new NormalizedPlatform(os, "arm", 7);
            case "armel" -> new NormalizedPlatform(os, "arm", 5);
            default -> architecture.startsWith("arm") ? arm(os, architecture) : plain(os, architecture);
        };
    }

    private static NormalizedPlatform plain(String os, String architecture) {
        return new NormalizedPlatform(os, architecture, VARIANT_UNKNOWN);
    }

    /** Reads {@code arm}, {@code arm/v7}, {@code armv7}, {@code armv7l}, {@code armv6hf} and the like. */
    private static NormalizedPlatform arm(String os, String architecture) {
        int at = architecture.indexOf('v');
        int variant = at < 0 || at + 1 >= architecture.length()
                ? VARIANT_UNKNOWN
                : Character.digit(architecture.charAt(at + 1), 10);
        return new NormalizedPlatform(os, "arm", variant);
    }
}
