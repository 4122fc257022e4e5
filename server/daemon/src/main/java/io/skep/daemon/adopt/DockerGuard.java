package io.skep.daemon.adopt;

import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/**
 * The systemd drop-ins that keep Docker from starting its old containers and from taking Skep's socket. They are unit
 * conditions, because a disabled unit still starts at a package upgrade, and a unit in {@code /etc} cannot be masked.
 *
 * <p>The guard applies while Skep is enabled and has Docker's socket, so it ends by itself with Skep. The hold of an
 * adoption applies until it is released, because Docker's data is out of date or elsewhere.
 *
 * <p>The caller reloads systemd after a change.
 */
public final class DockerGuard {
    private static final String UNITS = "etc/systemd/system";
    private static final List<String> DOCKER = List.of("docker.socket", "docker.service");
    private static final String SNAP = "snap.docker.dockerd.service";
    private static final String HOLD = "zz-skep-adoption.conf";
    private static final String GUARD = "zz-skep-guard.conf";

    private static final String GUARD_TEXT = """
            # Skep has Docker's socket. Docker starts again once Skep is disabled or removed, or has a socket of its own.
            [Unit]
            ConditionPathExists=|!/etc/systemd/system/sockets.target.wants/skepd.socket
            ConditionPathExists=|/etc/systemd/system/skepd.socket.d/beside-docker.conf
            """;

    private final Path units;

    /** @param root {@code /}, except in tests */
    public DockerGuard(Path root) {
        this.units = root.resolve(UNITS);
    }

    /**
     * Installs the guard, also for a Docker that is installed later.
     *
     * @return whether a file was missing
     */
    public boolean guard() throws IOException {
        boolean changed = false;
        for (String unit : guardedUnits()) {
            if (!Files.exists(dropIn(unit, GUARD))) {
                write(dropIn(unit, GUARD), GUARD_TEXT);
                changed = true;
            }
        }
        return changed;
    }

    void hold() throws IOException {
        for (String unit : DOCKER) {
            write(dropIn(unit, HOLD), """
                    # Skep has taken over Docker's containers; "skep cluster leave" or "skep cluster adopt --undo" removes this file.
                    [Unit]
                    ConditionPathExists=!%s
                    """.formatted(dropIn(unit, HOLD)));
        }
    }

    boolean isHeld() {
        return DOCKER.stream().allMatch(unit -> Files.exists(dropIn(unit, HOLD)));
    }

    /** Removes the hold and the guard. */
    void release() throws IOException {
        for (String unit : guardedUnits()) {
            AtomicFiles.delete(dropIn(unit, GUARD));
            AtomicFiles.delete(dropIn(unit, HOLD));
        }
    }

    private List<String> guardedUnits() {
        return Files.exists(units.resolve(SNAP))
                ? Stream.concat(DOCKER.stream(), Stream.of(SNAP)).toList()
                : DOCKER;
    }

    private Path dropIn(String unit, String name) {
        return units.resolve(unit + ".d", name);
    }

    private void write(Path file, String text) throws IOException {
        Files.createDirectories(file.getParent());
        DiskSync.directory(units);
        AtomicFiles.write(file, text.getBytes(StandardCharsets.UTF_8));
    }
}
