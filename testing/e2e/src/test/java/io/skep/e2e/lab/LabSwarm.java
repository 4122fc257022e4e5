package io.skep.e2e.lab;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/** A cluster of lab hosts, formed and queried only through the Docker CLI. */
public final class LabSwarm {
    public static final Duration SOON = Duration.ofMinutes(1);

    private final Lab lab;
    private final List<LabHost> managers = new ArrayList<>();
    private final List<LabHost> workers = new ArrayList<>();

    public LabSwarm(Lab lab) {
        this.lab = lab;
    }

    public List<LabHost> managers() {
        return List.copyOf(managers);
    }

    public List<LabHost> workers() {
        return List.copyOf(workers);
    }

    /**
     * Forms a cluster with managers of that engine on hosts 1 to {@code managerCount}, and Docker workers on the
     * following hosts. The last worker runs the newer Docker.
     */
    public static LabSwarm form(Lab lab, EngineKind managerEngine, int managerCount, int workerCount) {
        LabSwarm swarm = new LabSwarm(lab);
        for (int i = 1; i <= managerCount + workerCount; i++) {
            boolean manages = i <= managerCount;
            LabHost host = i == managerCount + workerCount && !manages ? lab.addNewerDocker(i) : lab.add(i);
            EngineKind engine = manages ? managerEngine : EngineKind.DOCKER;
            host.start(engine);
            if (engine == EngineKind.DOCKER) {
                host.load(lab.image());
            }
            if (i == 1) {
                swarm.init(host);
            } else {
                swarm.join(host, manages ? "manager" : "worker");
            }
        }
        return swarm;
    }

    public void init(LabHost host, String... flags) {
        List<String> command = new ArrayList<>(List.of("swarm", "init", "--advertise-addr", host.address()));
        command.addAll(List.of(flags));
        host.docker(command.toArray(String[]::new)).expect();
        managers.add(host);
    }

    public void join(LabHost host, String role) {
        host.docker(
                        "swarm",
                        "join",
                        "--token",
                        token(role),
                        "--advertise-addr",
                        host.address(),
                        managers.getFirst().address() + ":2377")
                .expect();
        (role.equals("manager") ? managers : workers).add(host);
    }

    public String token(String role) {
        return managers.getFirst().docker("swarm", "join-token", "-q", role).expect();
    }

    /**
     * Returns "status availability manager-status" by host name, as that manager reports it; empty if the request
     * fails, such as during startup.
     */
    public Map<String, String> nodes(LabHost via) {
        Map<String, String> nodes = new TreeMap<>();
        Shell.Result list =
                via.docker("node", "ls", "--format", "{{.Hostname}} {{.Status}} {{.Availability}} {{.ManagerStatus}}");
        if (list.status() != 0) {
            return nodes;
        }
        for (String line : list.lines()) {
            String[] words = line.strip().split(" ", 2);
            nodes.put(words[0], words[1].strip());
        }
        return nodes;
    }

    /** Returns "status availability manager-status" of one host; empty if it is not listed. */
    public String node(LabHost via, LabHost host) {
        return nodes(via).getOrDefault(host.name(), "");
    }

    /** Returns the leader, as that manager reports it. */
    public LabHost leader(LabHost via) {
        for (Map.Entry<String, String> node : nodes(via).entrySet()) {
            if (node.getValue().endsWith("Leader")) {
                for (LabHost host : managers) {
                    if (host.name().equals(node.getKey())) {
                        return host;
                    }
                }
            }
        }
        throw new AssertionError("no leader in " + nodes(via));
    }

    public LabHost otherManager(LabHost than) {
        return managers.stream()
                .filter(host -> host != than)
                .findFirst()
                .orElseThrow(() -> new AssertionError("there is no other manager"));
    }

    /** Returns the running tasks of a service: "name node", sorted. */
    public List<String> runningTasks(LabHost via, String service) {
        return via
                .docker(
                        "service",
                        "ps",
                        service,
                        "--filter",
                        "desired-state=running",
                        "--format",
                        "{{.CurrentState}}|{{.Name}} {{.Node}}")
                .lines()
                .stream()
                .filter(line -> line.startsWith("Running"))
                .map(line -> line.substring(line.indexOf('|') + 1))
                .sorted()
                .toList();
    }

    /** A running task's program may not have opened its port or written its first line yet. */
    public void awaitRunning(LabHost via, String service, int replicas) {
        Await.until(
                service + " runs " + replicas + " tasks",
                SOON,
                () -> runningTasks(via, service).size() == replicas,
                () -> via.docker("service", "ps", "--no-trunc", service).out());
    }

    /** Waits until a current or former task of a service reports an error. */
    public void awaitTaskError(LabHost via, String service, String error) {
        Await.untilPrints(() -> via.docker("service", "ps", "--no-trunc", service), error);
    }

    /** Waits until the last update of a service is in a state, such as {@code completed}. */
    public void awaitUpdate(LabHost via, String service, String state) {
        Await.untilEquals(
                "the update of " + service + " is " + state,
                SOON,
                state,
                () -> via.docker("service", "inspect", "-f", "{{with .UpdateStatus}}{{.State}}{{end}}", service)
                        .expect());
    }

    /** Waits until the logs of a service have exactly these lines, in any order. */
    public void awaitLogs(LabHost via, String service, String... lines) {
        Await.untilEquals(
                "the logs of " + service + " are complete",
                SOON,
                Stream.of(lines).sorted().toList(),
                () -> via.docker("service", "logs", "--raw", service).lines().stream()
                        .sorted()
                        .toList());
    }

    /** Creates an idle service that exits at once on SIGTERM and needs no overlay network. */
    public void createService(LabHost via, String name, String... flags) {
        List<String> command = new ArrayList<>(List.of(
                "service", "create", "--detach", "--no-resolve-image", "--endpoint-mode", "dnsrr", "--name", name));
        command.addAll(List.of(flags));
        command.addAll(List.of("bb:1", "sh", "-c", "trap 'exit 0' TERM; while :; do sleep 3600 & wait $!; done"));
        via.docker(command.toArray(String[]::new)).expect();
    }

    public void assertAllReady(LabHost via) {
        Await.until(
                "all nodes are ready",
                SOON,
                () -> {
                    Map<String, String> nodes = nodes(via);
                    return nodes.size() == managers.size() + workers.size()
                            && nodes.values().stream().allMatch(state -> state.startsWith("Ready"));
                },
                () -> nodes(via).toString());
    }

    public Lab lab() {
        return lab;
    }
}
