package io.skep.engine.runtime;

import io.skep.common.container.OciMount;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * The mounts on which an OCI runtime implements the option {@code rro}, which also makes submounts read-only.
 *
 * <p>Other mounts get {@code ro}, as in Docker. A runtime that does not know {@code rro} ignores it, and would leave
 * the mount writable.
 */
public enum RecursiveReadOnly {
    NONE,
    /** crun before 1.16 fails on files or sockets. They have no submounts, so {@code ro} protects them as well. */
    DIRECTORIES,
    ALL;

    /** Whether the running kernel has recursive read-only mounts. */
    public static final boolean IN_KERNEL = isInKernel(System.getProperty("os.version"));

    /** Recursive read-only mounts require Linux 5.12. */
    public static boolean isInKernel(String release) {
        return new RuntimeVersion("linux", release, "").isAtLeast(5, 12);
    }

    /** Decides by version for runc and crun, because crun got {@code features} late and overstates this one. */
    static RecursiveReadOnly of(String program, RuntimeVersion version) throws InterruptedException {
        if (!IN_KERNEL || version.version().isEmpty()) {
            return NONE;
        }
        return switch (version.name()) {
            case Runtimes.CRUN -> version.isAtLeast(1, 16) ? ALL : version.isAtLeast(1, 4) ? DIRECTORIES : NONE;
            case Runtimes.RUNC -> version.isAtLeast(1, 1) ? ALL : NONE;
            default -> RuntimeVersion.features(program).contains("\"rro\"") ? DIRECTORIES : NONE;
        };
    }

    /** Replaces {@code rro} with {@code ro} unless the runtime implements it for this mount. */
    public OciMount adapt(OciMount mount) {
        if (this == ALL
                || !mount.options().contains("rro")
                || (this == DIRECTORIES && Files.isDirectory(Path.of(mount.source())))) {
            return mount;
        }
        return new OciMount(
                mount.destination(),
                mount.type(),
                mount.source(),
                mount.options().stream()
                        .map(option -> option.equals("rro") ? "ro" : option)
                        .toList());
    }
}
