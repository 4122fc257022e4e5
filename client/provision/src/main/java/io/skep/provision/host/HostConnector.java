package io.skep.provision.host;

import io.skep.provision.inventory.InventoryHost.EngineKind;
import io.skep.provision.ssh.PowerShell;
import io.skep.provision.ssh.RootShell;
import io.skep.provision.ssh.SshClient;
import io.skep.provision.ssh.SshTarget;
import io.skep.provision.ssh.SudoPasswords;
import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Connects to a host, and chooses the driver for its operating system and engine. */
public final class HostConnector {
    private static final String RUNS_DOCKER = """
            ! systemctl --quiet is-active skepd 2>/dev/null || exit 0
            [ ! -e /etc/systemd/system/docker.service.d/zz-skep-standin.conf ] || exit 0
            ! systemctl --quiet is-active docker.service docker.socket 2>/dev/null || echo docker
            """;

    private final SshClient ssh;
    private final SudoPasswords passwords;
    private final Consumer<String> notices;
    private final InstantSource clock;

    /** So that a host asks for its sudo password once. */
    private final Map<SshTarget, RootShell> shells = new ConcurrentHashMap<>();

    /** Creates a connector. {@code notices} receives a line for the user whenever a host starts to wait. */
    public HostConnector(SshClient ssh, SudoPasswords passwords, Consumer<String> notices, InstantSource clock) {
        this.ssh = ssh;
        this.passwords = passwords;
        this.notices = notices;
        this.clock = clock;
    }

    /**
     * Returns the driver of a host.
     *
     * @param engine null to detect it: Docker if only Docker is running, and otherwise Skep
     */
    public HostDriver connect(SshTarget target, @Nullable EngineKind engine) throws IOException {
        ssh.connect(target);
        Consumer<String> hostNotices = text -> notices.accept(target.address() + ": " + text);
        RootShell shell;
        boolean runsDocker;
        try {
            RootShell known = shells.get(target);
            if (known == null && runsLocally(target)) {
                hostNotices.accept("this is the local host; continuing without ssh");
            }
            shell = known != null ? known : RootShell.login(ssh, target, passwords, hostNotices);
            shells.put(target, shell);
            runsDocker = shell.run(RUNS_DOCKER, Map.of(), Duration.ofMinutes(1)).contains("docker");
        } catch (IOException e) {
            // Test for Windows after any error, not only a missing sh, because Git for Windows provides sh.
            PowerShell powerShell = new PowerShell(ssh, target, hostNotices);
            if (!isWindows(powerShell)) {
                throw e instanceof RootShell.NoShellException
                        ? new IOException("unsupported operating system: " + e.getMessage(), e)
                        : e;
            }
            return new WindowsDockerHost(powerShell, hostNotices, clock);
        }
        return (engine == null ? runsDocker : engine == EngineKind.DOCKER)
                ? new LinuxDockerHost(shell, clock)
                : new SkepHost(shell, clock);
    }

    /** Gives a connected host another name, under which it does not ask for its sudo password again. */
    public void alias(SshTarget connected, SshTarget other) {
        shells.put(other, Objects.requireNonNull(shells.get(connected)));
    }

    /** Returns whether a connected host is this one, and is reached without ssh. */
    public boolean runsLocally(SshTarget target) {
        return ssh.runsLocally(target);
    }

    /** Returns whether ssh reaches a host through a jump host or another proxy. */
    public boolean usesProxy(SshTarget target) throws IOException {
        return ssh.usesProxy(target);
    }

    private static boolean isWindows(PowerShell shell) {
        try {
            return shell.run("$env:OS", Map.of(), Duration.ofMinutes(1)).equals("Windows_NT");
        } catch (IOException e) {
            return false;
        }
    }
}
