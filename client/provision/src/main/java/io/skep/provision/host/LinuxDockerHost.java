package io.skep.provision.host;

import io.skep.http.ApiRequest;
import io.skep.provision.ssh.RootShell;
import java.io.IOException;
import java.time.InstantSource;
import java.util.List;

/**
 * A Linux host that runs Docker Engine. dockerd does not start if a setting is both a flag and in {@code daemon.json},
 * so a drop-in removes the listen addresses and TLS flags from its unit.
 */
public final class LinuxDockerHost extends LinuxHost {
    public LinuxDockerHost(RootShell shell, InstantSource clock) {
        super(shell, clock, LinuxDaemon.DOCKER, "exec docker --host unix:///var/run/docker.sock system dial-stdio\n");
    }

    @Override
    List<String> localListeners(String command) {
        return DockerCommand.localListeners(command, "unix:///var/run/docker.sock");
    }

    @Override
    String dropIn(DaemonFacts daemon, DaemonFiles files) {
        String command = DockerCommand.withoutApiFlags(daemon.service().command());
        return files.managed().isEmpty() || command.equals(daemon.service().command())
                ? ""
                : "# From skep cluster apply: the listen addresses are in daemon.json.\n[Service]\nExecStart=\nExecStart="
                        + command + "\n";
    }

    @Override
    public void reset(HostFacts facts, DaemonFiles original, boolean volumes) throws IOException {
        resetDocker(this, facts, original, volumes);
    }

    /** Resets a Docker Engine on any operating system. */
    static void resetDocker(HostDriver host, HostFacts facts, DaemonFiles original, boolean volumes)
            throws IOException {
        if (volumes && facts.swarm() != null) {
            for (var volume : host.api()
                    .get("/volumes?filters=" + ApiRequest.encode("{\"dangling\":[\"true\"],\"driver\":[\"local\"]}"))
                    .list("Volumes")) {
                host.api().delete("/volumes/" + ApiRequest.encode(volume.text("Name")));
            }
        }
        if (!facts.daemon().managed().fields().isEmpty()) {
            host.configure(facts, original, true);
        }
    }
}
