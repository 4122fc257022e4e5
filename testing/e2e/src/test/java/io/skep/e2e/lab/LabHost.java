package io.skep.e2e.lab;

import io.skep.api.SocketApi;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** One host of a {@link Lab}: a set of namespaces with an IP address, a daemon and its Docker socket. */
public final class LabHost {
    private static final int SETTLED_SECONDS = 30;

    private final Lab lab;
    private final int number;
    private final Path directory;
    private final Path socket;
    private volatile String address;
    private volatile boolean runsContainers;

    public LabHost(Lab lab, int number) {
        this.lab = lab;
        this.number = number;
        this.directory = Path.of(hosts("folder"));
        this.socket = Path.of(hosts("socket"));
        this.address = hosts("address");
    }

    public int number() {
        return number;
    }

    public String address() {
        return address;
    }

    public String gateway() {
        return lab.gateway();
    }

    /** Host name, as {@code docker node ls} shows it. */
    public String name() {
        return lab.prefix() + number;
    }

    public Path directory() {
        return directory;
    }

    public Path log() {
        return Path.of(hosts("log"));
    }

    public String socket() {
        return "unix://" + socket;
    }

    /** Returns the API of the engine of this host. */
    public SocketApi api() {
        return new SocketApi(socket);
    }

    /** Starts an engine, and waits until it responds on this host's socket. */
    public void start(EngineKind engine, String... flags) {
        start(List.of(), engine, flags);
    }

    /** Starts an engine through another command, such as {@code env}. */
    public void start(List<String> within, EngineKind engine, String... flags) {
        List<String> command = new ArrayList<>(List.of("start", String.valueOf(number), "--"));
        command.addAll(within);
        command.addAll(engine.command(this, hosts("cgroup")));
        command.addAll(List.of(flags));
        lab.hosts(command.toArray(String[]::new));
        hosts("wait");
    }

    /** Starts Skep as a node that runs containers itself. */
    public void startWithContainers(String... flags) {
        startWithContainers(List.of(), flags);
    }

    /**
     * Starts Skep as a node that runs containers itself.
     *
     * @param within the command that runs it
     */
    public void startWithContainers(List<String> within, String... flags) {
        runsContainers = true;
        List<String> command = new ArrayList<>(List.of("start", String.valueOf(number), "--"));
        command.addAll(within);
        command.addAll(EngineKind.commandWithContainers(this, hosts("cgroup")));
        command.addAll(List.of(flags));
        lab.hosts(command.toArray(String[]::new));
        hosts("wait");
    }

    /** Starts the skepd of any release as a node that runs containers. */
    public void startRelease(String skepd) {
        runsContainers = true;
        List<String> command = new ArrayList<>(List.of("start", String.valueOf(number), "--"));
        command.addAll(EngineKind.commandWithContainers(this, hosts("cgroup")));
        command.set(command.indexOf(EngineKind.skepd()), skepd);
        lab.hosts(command.toArray(String[]::new));
        hosts("wait");
    }

    /** Starts the engine as before, and does not wait for it. */
    public void restartWithoutWaiting() {
        hosts("restart");
    }

    public void restart() {
        restartWithoutWaiting();
        hosts("wait");
    }

    public void stop() {
        hosts("stop");
    }

    /** Sends SIGKILL to the engine; its containers may keep running. */
    public void kill() {
        hosts("kill");
    }

    /** Suspends the engine with SIGSTOP until {@link #resume}. */
    public void pause() {
        hosts("pause");
    }

    public void resume() {
        hosts("resume");
    }

    /** Whether the engine runs, or is paused. */
    public boolean isRunning() {
        return Shell.run(Shell.COMMAND_TIMEOUT, lab.environment(), List.of(lab.tool(), "pid", String.valueOf(number)))
                        .status()
                == 0;
    }

    public void powerOff() {

        hosts("poweroff");
    }

    public void powerOn() {
        hosts("poweron");
    }

    public void disconnect() {
        hosts("cut");
    }

    public void reconnect() {
        hosts("mend");
    }

    /** Adds packet loss and delay to the host's link in both directions, until {@link #clearImpairment}. */
    public void impair(int lossPercent, int delayMillis, int jitterMillis) {
        lab.hosts("impair", String.valueOf(number), String.valueOf(lossPercent), delayMillis + "+" + jitterMillis);
    }

    public void clearImpairment() {
        hosts("repair");
    }

    public void changeAddress(String another) {
        lab.hosts("readdress", String.valueOf(number), another);
        address = another;
    }

    /** Runs a command inside the host. */
    public Shell.Result exec(String... command) {
        return exec(Shell.COMMAND_TIMEOUT, command);
    }

    public Shell.Result exec(Duration timeout, String... command) {
        List<String> all = new ArrayList<>(List.of(lab.tool(), "exec", String.valueOf(number)));
        all.addAll(List.of(command));
        return Shell.run(timeout, lab.environment(), all);
    }

    /** Waits until this host serves exactly this content at {@code PORT/PATH} to a client on the LAN. */
    public void awaitPage(String portAndPath, String content) {
        String url = "http://" + address() + ":" + portAndPath;
        Await.untilEquals(
                url,
                LabSwarm.SOON,
                content,
                () -> Shell.run("curl", "-sm1", "--noproxy", "*", url).out());
    }

    /** Runs the command skep against the engine of this host. */
    public Shell.Result skep(String... arguments) {
        return SkepCli.run(Shell.COMMAND_TIMEOUT, Map.of("DOCKER_HOST", socket()), List.of(arguments));
    }

    /** For a test of other findings, on a cluster whose apps have data. */
    public void acceptMissingSafeguards() {
        for (String code : List.of("no_backup", "no_channel")) {
            skep("status", "ack", "--for=1d", code).expect();
        }
    }

    /** Runs the docker CLI against the engine of this host. */
    public Shell.Result docker(String... arguments) {
        Shell.Result result = docker(Shell.COMMAND_TIMEOUT, arguments);
        // As in Docker, a node's own report between the CLI's read and write is a version conflict for the client.
        if (arguments[0].equals("node") && result.err().contains("update out of sequence")) {
            System.err.println(name() + ": version conflict, repeating: docker " + String.join(" ", arguments));
            return docker(Shell.COMMAND_TIMEOUT, arguments);
        }
        return result;
    }

    public Shell.Result docker(Duration timeout, String... arguments) {
        List<String> command = new ArrayList<>(List.of(lab.cli(), "-H", socket()));
        command.addAll(List.of(arguments));
        return Shell.run(timeout, Map.of("DOCKER_CONFIG", lab.state() + "/docker-config"), command);
    }

    /**
     * Returns the findings of {@code skep net check} once the network has settled; empty if there are none, or if the
     * host runs no Skep container engine.
     */
    public String networkDifferences() {
        if (!runsContainers || !isRunning()) {
            return "";
        }
        try {
            SocketApi.Response answer =
                    api().send("GET", "/skep/network/check?wait=" + SETTLED_SECONDS, "", Shell.COMMAND_TIMEOUT);
            boolean none = answer.status() == 200 && answer.body().strip().equals("{\"Differences\":[]}");
            return none ? "" : name() + ": " + answer.body().strip() + "\n";
        } catch (IOException e) {
            return name() + ": " + e + "\n";
        }
    }

    /** Returns the addresses of the managers that the engine of this host knows. */
    public List<String> managers() {
        return docker("info", "--format", "{{range .Swarm.RemoteManagers}}{{println .Addr}}{{end}}")
                .lines();
    }

    public void load(Path image) {
        docker("load", "-q", "-i", image.toString()).expect();
    }

    /** Returns the cluster as this host knows it, and the end of its log. */
    public String diagnostics() {
        return clusterState() + LabLogs.tails(directory, "engine.log");
    }

    /** Returns which nodes and services the engine of this host knows. */
    String clusterState() {
        String script = """
                timeout 5 "$0" -H "$1" node ls 2>&1
                timeout 5 "$0" -H "$1" service ls -q 2>/dev/null | head -n 20 | xargs -r timeout 10 "$0" -H "$1" service ps --no-trunc
                """;
        return "--- " + name() + "\n"
                + Shell.run("bash", "-c", script, lab.cli(), socket()).out();
    }

    private String hosts(String verb) {
        return lab.hosts(verb, String.valueOf(number));
    }

    /** Returns the lines that ctr prints about Skep's own containerd. */
    public List<String> containerd(String... arguments) {
        List<String> command =
                new ArrayList<>(List.of("ctr", "--address=/run/skep/containerd/containerd.sock", "--namespace=skep"));
        command.addAll(List.of(arguments));
        return exec(command.toArray(String[]::new)).lines();
    }
}
