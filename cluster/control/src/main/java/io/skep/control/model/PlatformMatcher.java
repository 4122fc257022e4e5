package io.skep.control.model;

import io.skep.common.image.CpuArchitecture;
import io.skep.wire.Placement;
import io.skep.wire.Platform;
import java.util.List;
import java.util.Locale;
import java.util.Set;

/** Matches a service's placement platforms against a node's platform. An empty field of the service matches any. */
public final class PlatformMatcher {
    private static final Set<String> OPERATING_SYSTEMS = Set.of("linux", "windows", "darwin", "freebsd");

    private record NormalizedPlatform(String os, CpuArchitecture cpu) {}

    private PlatformMatcher() {}

    /** Returns whether a node has one of the required platforms, or none is required. */
    public static boolean match(List<Platform> required, Platform node) {
        if (required.isEmpty()) {
            return true;
        }
        NormalizedPlatform actual = normalize(node);
        for (Platform platform : required) {
            if (matches(normalize(platform), actual)) {
                return true;
            }
        }
        return false;
    }

    /** Returns whether one of the required platforms has an operating system, or none is required. */
    public static boolean allowsOs(List<Platform> required, String os) {
        return required.isEmpty()
                || required.stream()
                        .map(platform -> normalize(platform).os())
                        .anyMatch(each -> each.isEmpty() || each.equals(os));
    }

    /** Returns whether the image's platforms or a constraint on the operating system leave only Windows. */
    public static boolean requiresWindows(Placement placement) {
        return !allowsOs(placement, "linux") && allowsOs(placement, "windows");
    }

    private static boolean allowsOs(Placement placement, String os) {
        return allowsOs(placement.getPlatformsList(), os)
                && Constraints.of(placement).stream()
                        .filter(constraint -> constraint.key().equals("node.platform.os"))
                        .allMatch(constraint -> constraint.value().equalsIgnoreCase(os) == constraint.equal());
    }

    private static boolean matches(NormalizedPlatform required, NormalizedPlatform actual) {
        return (required.os().isEmpty() || required.os().equals(actual.os()))
                && (required.cpu().name().isEmpty() || actual.cpu().mayRun(required.cpu()));
    }

    /** The architecture field may hold a whole platform, such as {@code linux/arm/v7}. */
    private static NormalizedPlatform normalize(Platform platform) {
        String os = platform.getOs().toLowerCase(Locale.ROOT);
        String architecture = platform.getArchitecture().toLowerCase(Locale.ROOT);
        int slash = architecture.indexOf('/');
        if (slash > 0 && OPERATING_SYSTEMS.contains(architecture.substring(0, slash))) {
            os = os.isEmpty() ? architecture.substring(0, slash) : os;
            architecture = architecture.substring(slash + 1);
        }
        return new NormalizedPlatform(os, CpuArchitecture.ofSwarm(architecture));
    }
}
