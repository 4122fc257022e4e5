package io.skep.e2e.outage;

import io.skep.apitypes.status.AppState;
import io.skep.apitypes.status.CurrentState;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.SkepCli;
import io.skep.linux.SearchPath;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/** One instance of {@code data/outage/app.mjs}, as a service or a device. It runs this machine's Node.js. */
final class OutageApp {
    private static final Path DATA = Path.of(System.getProperty("skep.home"), "testing/e2e/src/test/data/outage");

    final OutageLab cluster;
    final String name;

    /** Its published port, or its port on a host's network. */
    final int port;

    private final Map<String, OutageApp> parts = new LinkedHashMap<>();
    private final Set<Instant> takenIncidents = new HashSet<>();

    private final List<String> flags = new ArrayList<>();
    private List<String> program;
    private String constraint;
    private String historyName = "";
    private String path = "/page";
    private String headers = "";
    private int timeoutSeconds = 8;
    private Runnable removal = () -> {};
    private CompletableFuture<?> command = CompletableFuture.completedFuture(null);

    OutageApp(OutageLab cluster, String name) {
        this.cluster = cluster;
        this.name = name;
        this.port = cluster.allocatePorts();
        this.program = List.of("/node", "/app/app.mjs", "/modes/" + name);
        this.constraint = "node.hostname==" + cluster.victim.name();
        behave("ok");
    }

    /** Returns another app, which is removed with this one. */
    OutageApp part(String suffix) {
        return parts.computeIfAbsent(suffix, _ -> new OutageApp(cluster, name + "-" + suffix));
    }

    OutageApp behave(String mode) {
        try {
            Path next = Files.writeString(cluster.modes().resolve(name + ".new"), mode);
            Files.move(next, cluster.modes().resolve(name), StandardCopyOption.ATOMIC_MOVE);
            return this;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Adds options of {@code docker service create}. */
    OutageApp with(String... options) {
        flags.addAll(List.of(options));
        return this;
    }

    /** Mounts a pinned volume with the app's name at {@code /data}. */
    OutageApp withVolume() {
        return with("--mount=src=" + name + ",dst=/data,volume-label=io.skep.volume=pinned");
    }

    OutageApp withProbe(String value) {
        return with("--label=io.skep.probe=" + value);
    }

    OutageApp placed(String expression) {
        constraint = expression;
        return this;
    }

    OutageApp running(String... arguments) {
        program = List.of(arguments);
        return this;
    }

    OutageApp clientsSend(String... lines) {
        headers = String.join("\r\n", lines) + "\r\n";
        return this;
    }

    OutageApp clientsRequest(String page) {
        path = page;
        return this;
    }

    OutageApp clientsWait(int seconds) {
        timeoutSeconds = seconds;
        return this;
    }

    List<Entrance> routed() {
        return routedTo(3000);
    }

    List<Entrance> onHostNetwork() {
        return with("--network=host", "--env=PORT=" + port).routedTo(port);
    }

    private List<Entrance> routedTo(int target) {
        with("--label=io.skep.proxy.host=" + name + ".home", "--label=io.skep.proxy.port=" + target)
                .create();
        return entrances(Entrance.HTTPS);
    }

    List<Entrance> published(int target) {
        with("--publish=" + port + ":" + target).create();
        return entrances(port);
    }

    List<Entrance> asDevice(String... options) {
        LabHost host = cluster.lanHost;
        String pid = OutageLab.run(
                host,
                "PORT=%d node %s/app.mjs %s/%s >/dev/null 2>&1 & echo $!".formatted(port, DATA, cluster.modes(), name));
        Stream<String> add =
                Stream.of("proxy", "route", "add", name + ".home", "http://" + host.address() + ":" + port);
        cluster.skep(Stream.concat(add, Stream.of(options)).toArray(String[]::new));
        historyName = name + ".home";
        removal = () -> {
            cluster.skep("proxy", "route", "rm", name + ".home");
            OutageLab.run(host, "kill " + pid);
        };
        return entrances(Entrance.HTTPS);
    }

    void create() {
        List<String> create = new ArrayList<>(List.of(
                "service", "create", "--detach", "--no-resolve-image", "--name=" + name, "--constraint=" + constraint));
        Stream.of("/usr", "/lib", "/lib64")
                .filter(path -> Files.exists(Path.of(path)))
                .forEach(path -> create.add(bind(path, path)));
        create.add(bind(SearchPath.find("node").orElseThrow(), "/node"));
        create.add(bind(DATA.toString(), "/app"));
        create.add(bind(cluster.modes().toString(), "/modes"));
        create.addAll(flags);
        create.add("bb:1");
        create.addAll(program);
        cluster.manager.docker(create.toArray(String[]::new)).expect();
        historyName = name;
        removal = () -> cluster.manager.docker("service", "rm", name).expect();
    }

    private static String bind(String source, String target) {
        return "--mount=type=bind,readonly,src=" + source + ",dst=" + target;
    }

    List<Entrance> entrances(int at) {
        return cluster.nodes().stream()
                .map(node -> new Entrance(name, node.name(), node.address(), at, path, headers, timeoutSeconds))
                .toList();
    }

    /** Waits for its container on the victim, and returns the ID. */
    String container() {
        return Await.untilPrints(
                        () -> cluster.victim.docker("ps", "-qf", "label=com.docker.swarm.service.name=" + name), "\n")
                .strip();
    }

    /** Runs a script on the victim, with the app's process in {@code $pid}. */
    void onProcess(String script) {
        String pid = cluster.victim
                .docker("inspect", "-f{{.State.Pid}}", container())
                .expect();
        if (Integer.parseInt(pid) <= 1) {
            throw new AssertionError(name + " has no process");
        }
        OutageLab.run(cluster.victim, "pid=" + pid + "; " + script);
    }

    /** Starts a {@code skep} command, which must succeed by {@link #awaitCommand}. */
    void startCommand(String... arguments) {
        Map<String, String> variables = Map.of("DOCKER_HOST", cluster.manager.socket());
        command = CompletableFuture.runAsync(
                () -> SkepCli.run(Duration.ofMinutes(5), variables, List.of(arguments))
                        .expect(),
                Thread::startVirtualThread);
    }

    /** Returns it and its parts, as far as they were created. */
    List<OutageApp> created() {
        return Stream.concat(Stream.of(this), parts.values().stream())
                .filter(app -> !app.historyName.isEmpty())
                .toList();
    }

    boolean hasOpenIncident() {
        CurrentState current = cluster.availability(historyName).current();
        return current != null && current.state() == AppState.FAILING;
    }

    /** Returns the incidents that no earlier call has returned, since its first start. */
    List<IncidentComparison.Stretch> takeIncidents() {
        return cluster.availability(historyName).history().periods().stream()
                .filter(period -> period.state() == AppState.FAILING && takenIncidents.add(period.start()))
                .map(period -> new IncidentComparison.Stretch(period.start(), period.end()))
                .toList();
    }

    boolean isCommandRunning() {
        return !command.isDone();
    }

    void awaitCommand() {
        command.join();
    }

    void remove() {
        removal.run();
        parts.values().forEach(OutageApp::remove);
    }
}
