package io.skep.e2e.contract;

import io.skep.api.SocketApi;
import io.skep.api.contract.JsonShape;
import io.skep.common.json.JsonTree;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.lab.SkepCli;
import java.io.IOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/**
 * Runs steps against a new daemon, and returns the facts of each: its exit code or status, and the shape of its JSON.
 *
 * <p>A step is {@code skep ARGUMENT...}, {@code skepd ARGUMENT...}, {@code METHOD PATH [BODY]} or {@code metrics}.
 * These have no facts: {@code sh COMMAND}, {@code until COMMAND} and {@value #ADD_WORKER}. A final {@code ~ REGEX}
 * leaves out the facts that depend on the machine or on timing. {@code $DIR} is a copy of
 * {@code testing/contract/inputs}.
 */
final class ContractSession implements AutoCloseable {
    static final String ADD_WORKER = "add a worker";
    static final Path HOME = Path.of(System.getProperty("skep.home"));
    private static final Pattern METRIC_LABEL = Pattern.compile("[{,](\\w+)=\"");

    private final Lab lab;
    private final Path build;
    private final Path directory;

    /** @param output what the step printed, to explain a failure */
    record Outcome(Set<String> facts, String output) {}

    /** @param build the source tree of the client and the daemon */
    ContractSession(String labPrefix, Path build) {
        this.lab = new Lab(labPrefix);
        this.build = build;
        this.directory = lab.state().resolve("inputs");
    }

    /** Starts the first daemon, and returns its socket. */
    Path start() {
        LabHost host = addHost(1);
        Shell.run("cp", "-r", HOME + "/testing/contract/inputs", directory.toString())
                .expect();
        // The first scrape starts the measurements.
        var _ = metrics();
        return Path.of(URI.create(host.socket()).getPath());
    }

    Path state() {
        return lab.state();
    }

    private LabHost addHost(int number) {
        LabHost host = lab.add(number);
        startDaemon(host, build, "--metrics-addr=" + host.address() + ":9323", "--metrics-containers");
        host.load(lab.image());
        return host;
    }

    /** Starts the daemon of any build with the same settings. */
    static void startDaemon(LabHost host, Path build, String... flags) {
        // The shell replaces the lab's skepd, its first argument, with that of the build.
        host.startWithContainers(List.of("sh", "-c", "shift; exec \"$0\" \"$@\"", build + "/bin/skepd"), flags);
    }

    Outcome run(String step, Path socket) throws IOException {
        String[] parts = step.split(" ~ ", 2);
        Outcome outcome = execute(
                parts[0].replace("$DIR", directory.toString())
                        .replace("$ADDRESS", lab.host(1).address())
                        .replace("$SUBNET", lab.net())
                        .replace("$NODE", lab.prefix() + 1)
                        .replace("$WORKER", lab.prefix() + 2),
                socket);
        if (parts.length == 2) {
            outcome.facts().removeIf(Pattern.compile(parts[1]).asPredicate());
        }
        return outcome;
    }

    private Outcome execute(String step, Path socket) throws IOException {
        List<String> words = List.of(step.split(" "));
        String rest = step.substring(step.indexOf(' ') + 1);
        switch (words.getFirst()) {
            case "skep", "skepd" -> {
                Shell.Result result = program(words, socket);
                return outcome("exit code " + result.status(), result.out(), result.err());
            }
            case "GET", "POST", "PUT", "DELETE" -> {
                String body = String.join(" ", words.subList(2, words.size()));
                SocketApi.Response response =
                        new SocketApi(socket).send(words.getFirst(), words.get(1), body, Shell.COMMAND_TIMEOUT);
                return outcome("status " + response.status(), response.body(), "");
            }
            case "metrics" -> {
                return new Outcome(metrics(), "");
            }
            case "sh" -> shell(rest).expect();
            case "until" -> Await.untilSucceeds(() -> shell(rest));
            case "add" -> addWorker();
            default -> throw new IllegalArgumentException("unknown step: " + step);
        }
        return new Outcome(new TreeSet<>(), "");
    }

    private void addWorker() {
        LabHost manager = lab.host(1);
        String token = manager.docker("swarm", "join-token", "-q", "worker").expect();
        addHost(2).docker("swarm", "join", "--token", token, manager.address()).expect();
        Await.untilPrintsOnly(() -> manager.docker("node", "ls", "--format={{.Status}}"), "Ready\nReady");
    }

    private Shell.Result program(List<String> words, Path socket) {
        Map<String, String> environment = environment("unix://" + socket);
        // The others use their own standard streams, or take no --host.
        if (build.equals(HOME)
                && words.getFirst().equals("skep")
                && !words.get(1).matches("certs|daemon|cluster|completion|-.*")
                && words.stream().noneMatch(word -> word.matches("exec|verify"))
                && !String.join(" ", words).matches("skep (run|stack config|compose .*(run|config|version))\\b.*")) {
            return SkepCli.run(Shell.COMMAND_TIMEOUT, environment, words.subList(1, words.size()));
        }
        List<String> command = new ArrayList<>(words);
        command.set(0, build + "/bin/" + words.getFirst());
        return Shell.run(Shell.COMMAND_TIMEOUT, environment, command);
    }

    private Shell.Result shell(String command) {
        return Shell.run(
                Shell.COMMAND_TIMEOUT,
                environment(lab.host(1).socket()),
                List.of("env", "-C", directory.toString(), "bash", "-ec", command));
    }

    private Map<String, String> environment(String host) {
        return Map.of("DOCKER_HOST", host, "DOCKER_CONFIG", lab.state() + "/docker-config");
    }

    private static Outcome outcome(String result, String out, String err) throws IOException {
        Set<String> facts = new TreeSet<>(Set.of(result));
        if (out.startsWith("{") || out.startsWith("[")) {
            boolean indented = out.startsWith("\n", 1);
            for (String document : indented ? List.of(out) : out.lines().toList()) {
                facts.addAll(JsonShape.of(JsonTree.read(document.getBytes(StandardCharsets.UTF_8))));
            }
        }
        return new Outcome(facts, result + ": " + err + out);
    }

    private Set<String> metrics() {
        Set<String> facts = new TreeSet<>();
        String metric = "";
        for (String line : Shell.run(
                        "curl",
                        "-fsS",
                        "--noproxy",
                        "*",
                        "http://" + lab.host(1).address() + ":9323/metrics")
                .lines()) {
            if (line.startsWith("# TYPE ")) {
                String[] words = line.split(" ", -1);
                metric = words[2];
                facts.add(metric + " " + words[3]);
            } else if (!line.startsWith("#")) {
                for (MatchResult label : METRIC_LABEL.matcher(line).results().toList()) {
                    facts.add(metric + " label " + label.group(1));
                }
            }
        }
        return facts;
    }

    @Override
    public void close() {
        lab.close();
    }
}
