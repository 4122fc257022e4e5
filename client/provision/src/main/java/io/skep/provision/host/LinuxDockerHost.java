package io.skep.provision.host;

import io.skep.provision.ssh.RemoteApi;
import io.skep.provision.ssh.RootShell;
import java.io.IOException;
import java.time.InstantSource;
import java.util.List;
import java.util.regex.Pattern;

/**
 * A Linux host that runs Docker Engine. dockerd does not start if a setting is both a flag and in {@code daemon.json},
 * so a drop-in removes the listen addresses and TLS flags from its unit.
 */
public final class LinuxDockerHost extends LinuxHost {
    private static final Pattern HOST_FLAG =
            Pattern.compile("\\s+(?:-H|--host(?=[=\\s]))[=\\s]*[\"']?([^\\s\"']+)[\"']?");
    private static final Pattern TLS_FLAG =
            Pattern.compile("\\s+--tls(?:(?:cacert|cert|key)[=\\s]+\\S+|(?:verify)?(?:=\\S+)?(?=\\s|$))");

    public LinuxDockerHost(RootShell shell, InstantSource clock) {
        super(shell, clock, "docker", "docker", "exec docker --host unix:///var/run/docker.sock system dial-stdio\n");
    }

    @Override
    List<String> localListeners(String command) {
        List<String> local = HOST_FLAG
                .matcher(command)
                .results()
                .map(flag -> flag.group(1))
                .filter(host -> host.startsWith("fd://") || host.startsWith("unix://"))
                .toList();
        return local.isEmpty() ? List.of("unix:///var/run/docker.sock") : local;
    }

    @Override
    String dropIn(DaemonFacts daemon, DaemonFiles files) {
        String command = TLS_FLAG.matcher(HOST_FLAG.matcher(daemon.command()).replaceAll(""))
                .replaceAll("");
        return files.managed().isEmpty() || command.equals(daemon.command())
                ? ""
                : "# From skep cluster apply: the listen addresses are in daemon.json.\n[Service]\nExecStart=\nExecStart="
                        + command + "\n";
    }

    @Override
    public void reset(HostFacts facts, DaemonFiles original, boolean volumes) throws IOException {
        if (volumes && facts.swarm() != null) {
            for (var volume : api().get(
                            "/volumes?filters=" + RemoteApi.escape("{\"dangling\":[\"true\"],\"driver\":[\"local\"]}"))
                    .list("Volumes")) {
                api().delete("/volumes/" + RemoteApi.escape(volume.text("Name")));
            }
        }
        if (!facts.daemon().managed().fields().isEmpty()) {
            configure(facts, original, true);
        }
    }
}
