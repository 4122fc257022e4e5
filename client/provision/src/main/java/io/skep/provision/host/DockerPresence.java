package io.skep.provision.host;

import io.skep.common.text.ShellWords;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The ways in which Docker Engine runs on a Linux host, now or after a reboot. Rootless and nested engines do not
 * count.
 *
 * @param running the systemd unit of each dockerd, or its process ID if it has no unit of its own
 * @param enabled the units that start a dockerd at boot or on a connection
 * @param besideSkep whether Skep has a socket of its own, so that both may run
 * @param unfiltered whether the host forwards packets from the LAN to unpublished ports of Docker's containers
 */
public record DockerPresence(List<String> running, List<String> enabled, boolean besideSkep, boolean unfiltered) {
    /** Returns why Skep cannot have Docker's socket, with the fix, or null if it can. */
    public @Nullable String conflictWithSkep() {
        if (besideSkep || all().isEmpty()) {
            return null;
        }
        return "Docker is " + (running.isEmpty() ? "stopped, but enabled" : "running") + " (" + describe(all())
                + "), and Skep needs its socket; "
                + (unmanaged().isEmpty()
                        ? "move its containers and data into Skep with skep cluster adopt, set \"engine: docker\" to keep it, or "
                        : "")
                + "stop it and its containers: " + stopCommand();
    }

    /** Returns why this Docker Engine cannot be configured as a worker, with the fix, or null if it can. */
    public @Nullable String configurationProblem() {
        return unmanaged().isEmpty()
                ? null
                : "Docker runs as " + describe(unmanaged()) + ", but only docker.service can be configured;"
                        + " replace it with the package docker.io or docker-ce, or leave the host out of the file and use docker swarm join";
    }

    private List<String> all() {
        return Stream.concat(running.stream(), enabled.stream())
                .distinct()
                .sorted()
                .toList();
    }

    private List<String> unmanaged() {
        return all().stream()
                .filter(owner -> !owner.matches("docker\\.(service|socket)"))
                .toList();
    }

    private String stopCommand() {
        List<String> commands = new ArrayList<>();
        List<String> units = new ArrayList<>();
        for (String owner : all()) {
            if (isProcess(owner)) {
                commands.add("kill " + owner);
            } else if (owner.startsWith("snap.docker.")) {
                commands.add("snap stop --disable docker");
            } else {
                units.add(ShellWords.quote(owner));
            }
        }
        if (!units.isEmpty()) {
            commands.add("systemctl disable --now " + String.join(" ", units));
        }
        return String.join(" && ", commands);
    }

    private static String describe(List<String> owners) {
        return owners.stream()
                .map(owner -> isProcess(owner) ? "process " + owner : owner)
                .collect(Collectors.joining(", "));
    }

    private static boolean isProcess(String owner) {
        return owner.matches("\\d+");
    }
}
