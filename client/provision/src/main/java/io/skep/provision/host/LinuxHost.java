package io.skep.provision.host;

import io.skep.common.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.JsonText;
import io.skep.provision.ssh.RootShell;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/** A Linux host with systemd: what Skep and Docker Engine have in common there. */
public abstract sealed class LinuxHost implements HostDriver permits SkepHost, LinuxDockerHost {
    /** Covers the wait for a script of an interrupted run, and an installation on a slow board. */
    static final Duration TIMEOUT = Duration.ofMinutes(40);

    private final RootShell shell;
    private final InstantSource clock;
    private final String unit;
    private final String directoryName;
    private final ApiClient api;

    /**
     * Creates a driver.
     *
     * @param directoryName of the daemon in {@code /etc} and {@code /var/lib}
     * @param dial a script that connects its input and output to the daemon's socket
     */
    LinuxHost(RootShell shell, InstantSource clock, String unit, String directoryName, String dial) {
        this.shell = shell;
        this.clock = clock;
        this.unit = unit;
        this.directoryName = directoryName;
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

    final Map<String, String> variables(Map<String, String> more) {
        Map<String, String> all = new HashMap<>(more);
        all.put("UNIT", unit);
        all.put("CONFIG_DIR", "/etc/" + directoryName);
        return all;
    }

    final String run(Map<String, String> variables, String... scripts) throws IOException {
        return shell.run(HostScripts.load(scripts), variables(variables), TIMEOUT);
    }

    final String dataRoot(JsonView settings) {
        return settings.text("data-root").startsWith("/") ? settings.text("data-root") : "/var/lib/" + directoryName;
    }

    /** Returns the API addresses that the daemon's unit provides. */
    abstract List<String> localListeners(String command);

    /** Returns the systemd drop-in that the settings need, or nothing. */
    abstract String dropIn(DaemonFacts daemon, DaemonFiles files);

    @Override
    public final HostFacts observe() throws IOException {
        MachineFacts machine = observeMachine(shell, clock);
        String file = "/etc/" + directoryName + "/daemon.json";
        JsonView settings =
                FactLines.jsonObject(file, run(Map.of("FILE", file), "read").getBytes(StandardCharsets.ISO_8859_1));
        FactLines lines = new FactLines(
                run(Map.of("CLIENT_CA", settings.text("tlscacert"), "DATA_ROOT", dataRoot(settings)), "daemon"));
        DaemonFacts daemon = new DaemonFacts(
                lines.text("build"),
                lines.text("home"),
                lines.has("interrupted"),
                lines.has("previous"),
                settings,
                FactLines.jsonObject("/var/lib/skep-cluster/" + unit + ".json", lines.bytes("managed")),
                "/etc/" + directoryName + "/certs/",
                FactLines.word(lines.text("certificates"), 0),
                lines.file("client-ca"),
                lines.file("swarm-ca"),
                localListeners(lines.text("command")),
                lines.text("command"),
                lines.has("restart"));
        // A connection would start a stopped daemon, through its socket unit.
        return new HostFacts(machine, daemon, machine.runningUnits().contains(unit) ? SwarmFacts.tryRead(api) : null);
    }

    static MachineFacts observeMachine(RootShell shell, InstantSource clock) throws IOException {
        FactLines lines = new FactLines(shell.run(HostScripts.load("machine"), Map.of(), TIMEOUT));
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

    @Override
    public final void openFirewall(HostFacts facts, String link, List<FirewallRule> rules) throws IOException {
        String lines = rules.stream()
                .map(rule -> rule.source() + " " + rule.port() + " " + rule.protocol())
                .collect(Collectors.joining("\n"));
        run(Map.of("FIREWALL", facts.machine().firewall(), "LINK", link, "RULES", lines), "firewall");
    }

    @Override
    public final void configure(HostFacts facts, DaemonFiles files, boolean restart) throws IOException {
        api.close();
        run(
                Map.of(
                        "CA", files.ca(),
                        "CERTIFICATE", files.certificate(),
                        "KEY", files.key(),
                        "DAEMON_JSON", JsonText.indented(files.settings()) + "\n",
                        "MANAGED", files.managed().isEmpty() ? "" : JsonText.indented(files.managed()),
                        "DROP_IN", dropIn(facts.daemon(), files),
                        "RESTART", restart ? "yes" : ""),
                "configure");
    }

    @Override
    public final String request(String address, int port, String line) throws IOException {
        return run(Map.of("ADDRESS", address, "PORT", Integer.toString(port), "LINE", line), "request")
                .strip();
    }
}
