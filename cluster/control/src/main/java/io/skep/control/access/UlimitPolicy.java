package io.skep.control.access;

import io.skep.wire.ContainerSpec.Ulimit;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Restricts operators to ulimits that cannot give a container more than the defaults. */
final class UlimitPolicy {
    /** Unlimited by default, or only a bound on the process's own memory. */
    private static final List<String> UNRESTRICTED =
            List.of("as", "core", "cpu", "data", "fsize", "locks", "nproc", "rss", "stack");

    /** Real-time scheduling, priority, locked memory and kernel queues affect all other processes on the node. */
    private static final List<String> RESTRICTED =
            List.of("memlock", "msgqueue", "nice", "nofile", "rtprio", "rttime", "sigpending");

    static final List<String> KNOWN =
            Stream.concat(UNRESTRICTED.stream(), RESTRICTED.stream()).toList();

    /** The kernel's default for {@code fs.nr_open}. */
    private static final long OPEN_FILES_MAX = 1 << 20;

    private UlimitPolicy() {}

    /**
     * Returns why a limit is denied, or null.
     *
     * @param current the limits that the service has, which it may keep or lower
     */
    static @Nullable String denial(CallerPermissions rights, Ulimit limit, List<Ulimit> current) {
        String name = limit.getName().toLowerCase(Locale.ROOT);
        boolean allowed = UNRESTRICTED.contains(name)
                || (name.equals("nofile") && ceiling(limit) <= OPEN_FILES_MAX)
                || rights.allows("ulimit", name)
                || current.stream()
                        .anyMatch(had -> had.getName().equals(limit.getName()) && ceiling(limit) <= ceiling(had));
        return allowed ? null : "it sets the ulimit " + name + Grants.hint("ulimit", name);
    }

    /** A process can raise its soft limit to the hard one; a negative limit is unlimited. */
    private static long ceiling(Ulimit limit) {
        return limit.getSoft() < 0 || limit.getHard() < 0 ? Long.MAX_VALUE : Math.max(limit.getSoft(), limit.getHard());
    }
}
