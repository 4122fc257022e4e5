package io.skep.engine.runtime;

import io.skep.common.EngineException;
import io.skep.linux.InitPrograms;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The container features of this host.
 *
 * @param unifiedCgroups whether it uses cgroup v2 only
 * @param mixedCgroups whether both cgroup v1 and v2 have controllers
 * @param controllers the available cgroup controllers
 * @param capabilities bit set of the capabilities that the engine has and can grant to containers
 */
public record HostFeatures(
        boolean unifiedCgroups, boolean mixedCgroups, CgroupControllers controllers, long capabilities) {
    private static final Logger LOG = LoggerFactory.getLogger(HostFeatures.class);

    public static HostFeatures probe() {
        boolean unified = Files.exists(Path.of("/sys/fs/cgroup/cgroup.controllers"));
        return new HostFeatures(unified, !unified && hasMixedCgroups(), CgroupControllers.ofHost(), ownCapabilities());
    }

    private static boolean hasMixedCgroups() {
        try {
            return !Files.readString(Path.of("/sys/fs/cgroup/unified/cgroup.controllers"))
                    .isBlank();
        } catch (IOException e) {
            return false;
        }
    }

    /** The engine can grant only its own capabilities, which may be restricted on a guest system. */
    private static long ownCapabilities() {
        try {
            for (String line : Files.readAllLines(Path.of("/proc/self/status"))) {
                if (line.startsWith("CapPrm:")) {
                    return Long.parseUnsignedLong(
                            line.substring("CapPrm:".length()).strip(), 16);
                }
            }
        } catch (IOException | NumberFormatException e) {
            LOG.warn("failed to read the daemon's capabilities: {}", e.getMessage());
        }
        return -1;
    }

    /** Returns the init binary for {@code --init}, or fails with installation advice. */
    public String requireInit() {
        String init = init();
        if (init.isEmpty()) {
            throw EngineException.invalid("Init is not supported on this host: install docker-init, tini or catatonit");
        }
        return init;
    }

    /** Returns the init binary for {@code --init}, or empty. Not cached, so installing one needs no restart. */
    public String init() {
        return InitPrograms.find();
    }
}
