package io.skep.provision.host;

import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.provision.ssh.RootShell;
import io.skep.provision.ssh.SshProcess;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** The base of the drivers for Skep and Docker Engine on a Linux host with systemd. */
public abstract sealed class LinuxHost implements HostDriver permits SkepHost, LinuxDockerHost {
    /** Long enough to wait for the script of an interrupted run, and to install on a slow host. */
    private static final Duration TIMEOUT = Duration.ofMinutes(40);

    private final RootShell shell;
    private final InstantSource clock;
    private final LinuxDaemon daemon;
    private final ApiClient api;

    /**
     * Creates a driver.
     *
     * @param dial a script that connects its input and output to the daemon's socket
     */
    LinuxHost(RootShell shell, InstantSource clock, LinuxDaemon daemon, String dial) {
        this.shell = shell;
        this.clock = clock;
        this.daemon = daemon;
        this.api = HostApis.overSsh(() -> shell.open(HostScripts.load() + dial, Map.of()));
    }

    /** Returns the shell of the host, for scripts of other commands. */
    public final RootShell shell() {
        return shell;
    }

    @Override
    public final ApiClient api() {
        return api;
    }

    final String run(LinuxScript script) throws IOException {
        return run(script, SshProcess.NO_INPUT);
    }

    final String run(LinuxScript script, SshProcess.Input input) throws IOException {
        return shell.run(script.text(), script.variables(daemon), input, TIMEOUT);
    }

    /** Returns the API addresses that the daemon's unit provides. */
    abstract List<String> localListeners(String command);

    /** Returns the systemd drop-in that the settings need, or an empty string. */
    abstract String dropIn(DaemonFacts daemon, DaemonFiles files);

    @Override
    public final HostFacts observe() throws IOException {
        MachineFacts machine = observeMachine(shell, clock);
        DaemonFacts facts = observeDaemon();
        // A connection would start a stopped daemon, through its socket unit.
        boolean running = machine.runningUnits().contains(daemon.unit());
        if (!running || !responds(machine)) {
            return new HostFacts(machine, facts, null, List.of());
        }
        return daemon == LinuxDaemon.DOCKER
                ? HostFacts.ofDocker(machine, facts, api)
                : new HostFacts(machine, facts, SwarmFacts.tryRead(api), List.of());
    }

    /** Returns whether the daemon responds on its socket, and fails if another engine does. */
    private boolean responds(MachineFacts machine) throws IOException {
        JsonView version;
        try {
            version = api.get("/version", Duration.ofSeconds(30));
        } catch (IOException _) {
            return false;
        }
        boolean skep = version.text("Platform", "Name").equals("Skep");
        if (skep && daemon == LinuxDaemon.DOCKER) {
            throw new IOException(
                    "Skep responds on Docker's socket; set \"engine: skep\", or run:"
                            + " systemctl disable --now skepd.socket skepd.service && systemctl restart docker.socket docker.service");
        }
        if (!skep && daemon == LinuxDaemon.SKEP) {
            throw new IOException("another engine (version " + version.text("Version") + ") responds on Skep's socket; "
                    + Objects.requireNonNullElse(machine.docker().conflictWithSkep(), "stop and disable it"));
        }
        return true;
    }

    private DaemonFacts observeDaemon() throws IOException {
        JsonView settings = FactLines.jsonObject(
                daemon.settingsFile(), run(LinuxScript.readSettings(daemon)).getBytes(StandardCharsets.ISO_8859_1));
        FactLines lines = new FactLines(run(LinuxScript.daemonFacts(daemon, settings)));
        var installation = new DaemonFacts.Installation(
                lines.text("build"),
                lines.text("version"),
                lines.text("home"),
                lines.has("interrupted"),
                lines.has("previous"));
        JsonView managed = FactLines.jsonObject(daemon.managedKeysFile(), lines.bytes("managed"));
        var tls = new DaemonFacts.TlsFiles(
                daemon.certificateDirectory(),
                FactLines.word(lines.text("certificates"), 0),
                lines.file("client-ca"),
                lines.file("swarm-ca"));
        String command = DockerCommand.expandApiFlags(lines.text("command"), lines.all("variable"));
        var service = new DaemonFacts.SystemService(command, localListeners(command), lines.has("restart"));
        return new DaemonFacts(installation, settings, managed, tls, service);
    }

    static MachineFacts observeMachine(RootShell shell, InstantSource clock) throws IOException {
        FactLines lines = new FactLines(
                shell.run(HostScripts.load("docker-facts", "replication-packages", "machine"), Map.of(), TIMEOUT));
        Instant now = clock.instant();
        if (!lines.text("system").equals("Linux")) {
            throw new IOException("unsupported operating system " + lines.text("system") + ": expected Linux");
        }
        return lines.machine(false, architecture(lines), now);
    }

    private static String architecture(FactLines lines) {
        // Raspberry Pi OS has a 32-bit edition with a 64-bit kernel.
        String machine = lines.text("architecture") + (lines.text("bits").equals("32") ? " (32-bit)" : "");
        return switch (machine) {
            case "x86_64" -> "x64";
            case "aarch64" -> "arm64";
            default -> machine;
        };
    }

    /** Returns the MAC address of the device that has an address on this host's LAN, or an empty string. */
    public final String neighbor(String address) throws IOException {
        return run(LinuxScript.neighbor(address)).strip();
    }

    /** Returns the ID that the kernel generates at each boot. */
    public final String bootId() throws IOException {
        return run(LinuxScript.bootId()).strip();
    }

    /** Starts a reboot, unless the host has rebooted since it had this boot ID. */
    public final void reboot(String bootId) throws IOException {
        api.close();
        run(LinuxScript.reboot(bootId));
    }

    /** Writes cached data to the file systems. */
    public final void sync() throws IOException {
        run(LinuxScript.sync());
    }

    /** Starts the host's shutdown. */
    public final void powerOff() throws IOException {
        api.close();
        run(LinuxScript.powerOff());
    }

    /** Checks that the host's replicas will work after a reboot, and installs the module if apt has it. */
    public final void requireDrbdInNextKernel() throws IOException {
        run(LinuxScript.requireDrbdInNextKernel());
    }

    /** Upgrades the distribution's packages. */
    public final void upgradeSystem() throws IOException {
        api.close();
        run(LinuxScript.upgradeSystem());
    }

    /** Removes the files of {@code skep cluster} itself, as the last step of a reset. */
    public final void forget() throws IOException {
        run(LinuxScript.forget());
    }

    @Override
    public final void openFirewall(HostFacts facts, String link, List<FirewallRule> rules) throws IOException {
        run(LinuxScript.openFirewall(facts.machine(), link, rules));
    }

    @Override
    public final void configure(HostFacts facts, DaemonFiles files, boolean restart) throws IOException {
        api.close();
        run(LinuxScript.configure(files, dropIn(facts.daemon(), files), restart));
    }

    @Override
    public final String request(String address, int port, String line) throws IOException {
        return run(LinuxScript.request(address, port, line)).strip();
    }
}
