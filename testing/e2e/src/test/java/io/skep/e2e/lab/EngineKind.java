package io.skep.e2e.lab;

import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** The daemon that a host runs: Skep, or Docker Engine for comparison. */
public enum EngineKind {
    SKEP,
    DOCKER,
    /** A Docker Engine that pulls the images of services, as it does by default. */
    DOCKER_WITH_REGISTRY;

    private static final Duration BUILD_TIMEOUT = Duration.ofMinutes(10);

    private static boolean built;

    public List<String> command(LabHost host, String cgroupParent) {
        List<String> command = new ArrayList<>();
        if (this == SKEP) {
            command.addAll(List.of(skepd(), "--engine", "none"));
        } else {
            if (this == DOCKER) {
                // Without it dockerd tries to pull each image first, from a registry that no host reaches.
                command.addAll(List.of("env", "DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1"));
            }
            command.addAll(List.of("dockerd", "--cgroup-parent", cgroupParent));
        }
        command.addAll(pathFlags(host));
        return command;
    }

    /** Returns the command line of a Skep node with a container engine. */
    static List<String> commandWithContainers(LabHost host, String cgroupParent) {
        List<String> command =
                new ArrayList<>(List.of(skepd(), "--engine", "containerd", "--cgroup-parent", cgroupParent));
        command.addAll(pathFlags(host));
        return command;
    }

    private static List<String> pathFlags(LabHost host) {
        return List.of("--data-root", host.directory() + "/data", "-H", host.socket(), "--pidfile", "/run/docker.pid");
    }

    /**
     * Returns the daemon's launcher. Builds the daemon first, so that the build does not count against a start timeout.
     */
    public static synchronized String skepd() {
        String skepd = Path.of(System.getProperty("skep.home"), "bin/skepd").toString();
        if (!built) {
            Shell.run(BUILD_TIMEOUT, Map.of(), List.of(skepd, "--version")).expect();
            built = true;
        }
        return skepd;
    }
}
