package io.skep.provision.host;

import io.skep.provision.inventory.InventoryHost.EngineKind;
import io.skep.provision.ssh.PowerShell;
import io.skep.provision.ssh.RootShell;
import io.skep.provision.ssh.SshClient;
import io.skep.provision.ssh.SshTarget;
import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Connects to a host, and chooses the driver for its operating system and engine. */
public final class HostConnector {
    private static final String RUNS_DOCKER = """
            ! systemctl --quiet is-active skepd 2>/dev/null || exit 0
            ! systemctl --quiet is-active docker.service docker.socket 2>/dev/null || echo docker
            """;

    private final SshClient ssh;
    private final String sudoPassword;
    private final InstantSource clock;

    public HostConnector(SshClient ssh, String sudoPassword, InstantSource clock) {
        this.ssh = ssh;
        this.sudoPassword = sudoPassword;
        this.clock = clock;
    }

    /**
     * Returns the driver of a host.
     *
     * @param engine null to detect it: Docker if only Docker is running, and otherwise Skep
     */
    public HostDriver connect(SshTarget target, @Nullable EngineKind engine) throws IOException {
        ssh.connect(target);
        RootShell shell = new RootShell(ssh, target, sudoPassword);
        boolean runsDocker;
        try {
            runsDocker = shell.run(RUNS_DOCKER, Map.of(), Duration.ofMinutes(1)).contains("docker");
        } catch (IOException e) {
            // Test for Windows after any error, not only a missing sh, because Git for Windows provides sh.
            PowerShell powerShell = new PowerShell(ssh, target);
            if (!isWindows(powerShell)) {
                throw e instanceof RootShell.NoShellException
                        ? new IOException("unsupported operating system: " + e.getMessage(), e)
                        : e;
            }
            return new WindowsDockerHost(powerShell, clock);
        }
        return (engine == null ? runsDocker : engine == EngineKind.DOCKER)
                ? new LinuxDockerHost(shell, clock)
                : new SkepHost(shell, clock);
    }

    private static boolean isWindows(PowerShell shell) {
        try {
            return shell.run("$env:OS", Map.of(), Duration.ofMinutes(1)).equals("Windows_NT");
        } catch (IOException e) {
            return false;
        }
    }
}
