package io.skep.e2e.storage;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * The owner of {@code apps/ledger} in {@link OwnerCampaign}: the Compose file, the commands, and the hosts' power
 * switches. Each command is logged. One that fails is no violation, because another action may be in its way.
 */
final class LedgerOwner {
    static final String STACK = "ledger";

    /** The exit status given to a command that has not ended in time. */
    static final int TIMED_OUT = -1;

    private final LedgerCluster cluster;
    private final Consumer<String> log;
    private final Path file;
    private final Set<LabHost> off = ConcurrentHashMap.newKeySet();
    private final Set<LabHost> drained = new HashSet<>();
    private String volume = "data";
    private int revision;

    /** The last volume of which a deployment said that it is not pinned. */
    private String unpinned = "";

    LedgerOwner(LedgerCluster cluster, Consumer<String> log) {
        this.cluster = cluster;
        this.log = log;
        this.file = cluster.lab().state().resolve("project/compose.yaml");
    }

    /** Starts the proxy and the application, and returns the file with the proxy's root certificate. */
    Path setUp() throws IOException {
        Files.createDirectories(file.resolveSibling("app"));
        Files.copy(LedgerCluster.APPLICATION.resolve("app/web.py"), file.resolveSibling("app/web.py"));
        useVolume(volume);
        skep("proxy", "up", "--lan-domain=home").expect();
        skep("stack", "deploy", "--quiet", "--resolve-image=never", "-c", file.toString(), STACK)
                .expect();
        cluster.configureBackups();
        return Files.writeString(
                cluster.lab().state().resolve("proxy-ca.pem"),
                Await.untilPrints(() -> manager().skep("proxy", "ca"), "BEGIN CERTIFICATE"));
    }

    /** Returns the key of the database's volume in the Compose file. */
    String volume() {
        return volume;
    }

    /** Edits the Compose file. The next deployment replaces all tasks. */
    synchronized void useVolume(String key) {
        volume = key;
        try {
            Files.writeString(file, composeFile(++revision, key));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Both deploy commands accept it. It has no label about data. */
    private static String composeFile(int revision, String volume) {
        return """
                version: "3.8"
                services:
                  web:
                    image: python:1
                    command: gunicorn --bind :8000 --threads 4 --worker-tmp-dir /dev/shm web:app
                    working_dir: /app
                    environment: {REVISION: "%1$d", PYTHONDONTWRITEBYTECODE: "1"}
                    volumes: ["./app:/app:ro"]
                    ports: ["%3$d:8000"]
                    deploy:
                      labels: {io.skep.proxy.host: %4$s, io.skep.proxy.port: "8000"}
                  database:
                    image: postgres:1
                    environment: {REVISION: "%1$d", POSTGRES_USER: ledger, POSTGRES_PASSWORD: example, POSTGRES_DB: ledger}
                    volumes: ["%2$s:/var/lib/postgresql/data"]
                    healthcheck: {test: pg_isready -h localhost -U ledger, interval: 2s, retries: 30}
                volumes:
                  %2$s: {}
                """.formatted(revision, volume, LedgerEntrance.PORT, LedgerEntrance.NAME);
    }

    Shell.Result diff() {
        return skep("stack", "diff", "--resolve-image=never", "-c", file.toString(), STACK);
    }

    Shell.Result deployWithSkep() {
        return skep("stack", "deploy", "--detach", "--resolve-image=never", "-c", file.toString(), STACK);
    }

    /** Replaces all tasks, and waits for the verdict. */
    Shell.Result deployNewVersion(String... flags) {
        useVolume(volume);
        return skep(Stream.concat(
                        Stream.of("stack", "deploy", "--quiet", "--resolve-image=never", "-c", file.toString(), STACK),
                        Stream.of(flags))
                .toArray(String[]::new));
    }

    void backUp(String name) {
        skep("backup", "run", name).expect();
    }

    boolean isUnpinned() {
        return manager()
                .skep("volume", "ls")
                .out()
                .lines()
                .noneMatch(line -> line.matches(STACK + "_" + volume + " +pinned .*"));
    }

    /** Returns whether {@code skep status} shows a deployment, or an operation on the database's volume. */
    boolean hasActivity() {
        String status = manager().skep("status", "--format=json").out();
        int start = status.indexOf("\"Operations\":[{");
        String operations = start < 0 ? "" : status.substring(start);
        return operations.contains("\"deployment\"") || operations.contains("\"" + STACK + "_" + volume + "\"");
    }

    Shell.Result deployWithDocker() {
        Shell.Result result = docker("stack", "deploy", "--resolve-image=never", "-c", file.toString(), STACK);
        if ((result.out() + result.err()).contains("volume " + STACK + "_" + volume + " is not pinned")) {
            unpinned = volume;
        }
        return result;
    }

    /** Goes on without the data that the database has left on another node, if a deployment had warned of that. */
    boolean acceptFailover() {
        if (!unpinned.equals(volume)) {
            return false;
        }
        skep("volume", "release", STACK + "_" + volume);
        return true;
    }

    /** Returns a manager that is switched on, if there is one. */
    LabHost manager() {
        return cluster.managers().stream()
                .filter(this::isOn)
                .findFirst()
                .orElse(cluster.managers().getFirst());
    }

    Shell.Result skep(String... arguments) {
        return run("skep", arguments, () -> manager().skep(arguments));
    }

    Shell.Result docker(String... arguments) {
        return docker(manager(), arguments);
    }

    Shell.Result docker(LabHost host, String... arguments) {
        return run(host.name() + ": docker", arguments, () -> host.docker(arguments));
    }

    private Shell.Result run(String program, String[] arguments, Supplier<Shell.Result> command) {
        Shell.Result result;
        try {
            result = command.get();
        } catch (AssertionError timeout) {
            result = new Shell.Result(List.of(arguments), TIMED_OUT, "", String.valueOf(timeout.getMessage()));
        }
        log.accept(("  " + program + " " + String.join(" ", arguments)
                        + (result.status() == 0 ? "" : " (exit status " + result.status() + ")") + "\n"
                        + (result.out() + result.err()).strip().indent(15))
                .stripTrailing());
        return result;
    }

    /** Repeats a command until it succeeds, for example while the managers elect a leader. */
    static void insist(Supplier<Shell.Result> command) {
        Await.untilMatches("the owner's command succeeds", LabSwarm.SOON, command, result -> result.status() == 0);
    }

    void drain(LabHost host) {
        drained.add(host);
        docker("node", "update", "--availability=drain", host.name());
    }

    /** Activates the nodes that the owner has drained. */
    void activateAll() {
        drained.forEach(host -> insist(() -> docker("node", "update", "--availability=active", host.name())));
        drained.clear();
    }

    boolean isOn(LabHost host) {
        return !off.contains(host);
    }

    /** Cuts the power of hosts at the same moment. */
    void switchOff(List<LabHost> hosts) {
        List<LabHost> on = hosts.stream().filter(off::add).toList();
        if (!on.isEmpty()) {
            log.accept("  power off: " + on.stream().map(LabHost::name).toList());
            cluster.lab().losePower(on);
        }
    }

    void shutDown(LabHost host) {
        if (off.add(host)) {
            log.accept("  shut down: " + host.name());
            host.stop();
            host.powerOff();
        }
    }

    void switchOn(List<LabHost> hosts) {
        List<LabHost> started = hosts.stream().filter(off::remove).toList();
        started.forEach(host -> log.accept("  power on: " + host.name()));
        started.parallelStream().forEach(host -> {
            host.powerOn();
            host.restart();
        });
    }

    void restartDaemon(LabHost host) {
        if (isOn(host)) {
            log.accept("  restart skepd: " + host.name());
            host.stop();
            host.restart();
        }
    }

    /** Returns whether both services have their tasks running, on nodes that they are not about to leave. */
    boolean isSettled() {
        String tasks = manager()
                .docker(
                        "stack",
                        "ps",
                        "--filter=desired-state=running",
                        "--format={{.Name}}|{{.Node}}|{{.CurrentState}}",
                        STACK)
                .out();
        return tasks.contains("_web.")
                && tasks.contains("_database.")
                && tasks.lines()
                        .map(task -> task.split("\\|", -1))
                        .allMatch(task -> task[2].startsWith("Running")
                                && Stream.concat(drained.stream(), off.stream())
                                        .noneMatch(host -> host.name().equals(task[1])));
    }
}
