package io.skep.provision.host;

import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.provision.ssh.PowerShell;
import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/**
 * A Windows host that runs Docker Engine as the service {@code docker}. dockerd does not start if a setting is both a
 * flag and in {@code daemon.json}, so the listen addresses and TLS flags are removed from the service's command.
 */
final class WindowsDockerHost implements HostDriver {
    private static final Duration TIMEOUT = Duration.ofMinutes(15);

    private final PowerShell shell;
    private final InstantSource clock;
    private final WindowsApiClient api;

    WindowsDockerHost(PowerShell shell, Consumer<String> notices, InstantSource clock) {
        this.shell = shell;
        this.clock = clock;
        this.api = new WindowsApiClient(
                () -> shell.open("docker --host npipe:////./pipe/docker_engine system dial-stdio"), notices, clock);
    }

    @Override
    public ApiClient api() {
        return api;
    }

    @Override
    public HostFacts observe() throws IOException {
        return api.reconnecting(this::readFacts);
    }

    private HostFacts readFacts() throws IOException {
        FactLines host = new FactLines(run("machine", Map.of()));
        String architecture = host.text("architecture");
        MachineFacts machine = host.machine(
                true,
                switch (architecture) {
                    case "AMD64" -> "x64";
                    case "ARM64" -> "arm64";
                    default -> architecture;
                },
                clock.instant());
        JsonView settings = FactLines.jsonObject(host.text("settings-file"), host.bytes("settings"));
        FactLines lines = new FactLines(run(
                "daemon", Map.of("CLIENT_CA", settings.text("tlscacert"), "DATA_ROOT", settings.text("data-root"))));
        DaemonFacts daemon = new DaemonFacts(
                DaemonFacts.Installation.ofDocker(lines.text("build")),
                settings,
                FactLines.jsonObject("skep-cluster\\docker.json beside daemon.json", lines.bytes("managed")),
                new DaemonFacts.TlsFiles(
                        lines.text("certificate-directory"),
                        lines.text("certificates"),
                        lines.file("client-ca"),
                        lines.file("swarm-ca")),
                new DaemonFacts.SystemService(
                        lines.text("command"),
                        DockerCommand.localListeners(lines.text("command"), ownPipe(settings)),
                        lines.has("restart")));
        return HostFacts.ofDocker(machine, daemon, api);
    }

    /** Returns the default pipe as {@code daemon.json} spells it, because dockerd cannot listen on it twice. */
    private static String ownPipe(JsonView settings) {
        return settings.list("hosts").stream()
                .map(host -> host.text())
                .filter(host -> host.startsWith("npipe://") && host.endsWith("docker_engine"))
                .findFirst()
                .orElse("npipe://");
    }

    @Override
    public void openFirewall(HostFacts facts, String link, List<FirewallRule> rules) throws IOException {
        run("firewall", Map.of("RULES", FirewallRule.lines(rules)));
    }

    @Override
    public void configure(HostFacts facts, DaemonFiles files, boolean restart) throws IOException {
        api.close();
        String original = facts.daemon().service().command();
        String command = files.managed().isEmpty() ? original : DockerCommand.withoutApiFlags(original);
        run(
                "configure",
                Map.of(
                        "CA",
                        files.ca(),
                        "CERTIFICATE",
                        files.certificate(),
                        "KEY",
                        files.key(),
                        "DAEMON_JSON",
                        files.settingsText(),
                        "MANAGED",
                        files.managedText(),
                        "COMMAND",
                        command,
                        "ORIGINAL_COMMAND",
                        command.equals(original) ? "" : original,
                        "RESTART",
                        restart ? "yes" : ""));
    }

    @Override
    public void reset(HostFacts facts, DaemonFiles original, boolean volumes) throws IOException {
        LinuxDockerHost.resetDocker(this, facts, original, volumes);
    }

    @Override
    public String request(String address, int port, String line) throws IOException {
        return run("request", Map.of("ADDRESS", address, "PORT", Integer.toString(port), "LINE", line))
                .strip();
    }

    private String run(String script, Map<String, String> variables) throws IOException {
        return shell.run(HostScripts.loadPowerShell(script), variables, TIMEOUT);
    }
}
