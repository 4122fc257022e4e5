package io.skep.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.api.TokenRegistry;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabRegistry;
import io.skep.e2e.lab.LabSwarm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;

/** Tests Skep nodes that run containers, in a Skep cluster and as workers of Docker managers. */
@Order(2)
class EngineSwarmTest {
    /** What four tasks print: their slot and the secret. */
    private static final String[] LOGS = {
        "hello from 1", "hello from 2", "hello from 3", "hello from 4", "hidden", "hidden", "hidden", "hidden"
    };

    private final Lab lab = new Lab("engsw");
    private final List<LabRegistry> registries = new ArrayList<>();

    @AfterEach
    void close() throws Exception {
        for (LabRegistry registry : registries) {
            registry.close();
        }
        lab.close();
    }

    /** Starts a registry and pushes an image to it from a new Docker Engine. Returns the image name without a tag. */
    private String imageFrom(LabHost docker) throws Exception {
        LabRegistry registry = new LabRegistry(lab);
        registries.add(registry);
        String image = registry.address() + "/bb";
        docker.start(EngineKind.DOCKER, "--insecure-registry", registry.address());
        docker.load(lab.image());
        for (String tag : List.of("1", "2")) {
            docker.docker("tag", "bb:" + tag, image + ":" + tag).expect();
            docker.docker("push", "-q", image + ":" + tag).expect();
        }
        return image;
    }

    private void startSkep(LabHost host) {
        host.startWithContainers("--insecure-registry", registries.getFirst().address());
    }

    private static void create(LabHost asked, String name, String image, String... flags) {
        List<String> command = new ArrayList<>(
                List.of("service", "create", "--detach", "--no-resolve-image", "--network", "host", "--name", name));
        command.addAll(List.of(flags));
        command.addAll(
                List.of(
                        image,
                        "sh",
                        "-c",
                        "trap 'exit 0' TERM; echo hello from $TASK; cat /run/secrets/word; while :; do sleep 3600 & wait $!; done"));
        asked.docker(command.toArray(String[]::new)).expect();
    }

    private void createSecret(LabHost asked) throws IOException {
        Path file = Files.writeString(lab.state().resolve("word"), "hidden\n");
        asked.docker("secret", "create", "word", file.toString()).expect();
    }

    private static String taskIds(LabHost asked, String service) {
        return String.join(
                " ",
                new TreeSet<>(asked.docker("service", "ps", service, "-q", "--no-trunc", "-f", "desired-state=running")
                        .lines()));
    }

    @Test
    void runsServiceOnSkepEngines() throws Exception {
        LabHost guest = lab.add(6);
        String image = imageFrom(guest);
        LabSwarm swarm = new LabSwarm(lab);
        for (int i = 1; i <= 5; i++) {
            LabHost host = lab.add(i);
            startSkep(host);
            if (i == 1) {
                swarm.init(host);
            } else {
                swarm.join(host, i <= 3 ? "manager" : "worker");
            }
        }
        LabHost first = lab.host(1);
        LabHost worker = lab.host(4);
        LabHost other = lab.host(5);
        assertThat(swarm.node(first, worker)).isEqualTo("Ready Active");
        assertThat(swarm.node(first, first)).isEqualTo("Ready Active Leader");
        for (int i = 1; i <= 3; i++) {
            first.docker(
                            "node",
                            "update",
                            "--availability",
                            "drain",
                            lab.host(i).name())
                    .expect();
        }
        createSecret(first);
        create(first, "web", image + ":1", "--replicas", "4", "--env", "TASK={{.Task.Slot}}", "--secret", "word");
        swarm.awaitRunning(first, "web", 4);
        assertThat(swarm.runningTasks(first, "web").stream().filter(task -> task.endsWith(worker.name())))
                .hasSize(2);
        swarm.awaitLogs(first, "web", LOGS);

        String tasks = taskIds(first, "web");
        List<String> containers = worker.docker("ps", "-q", "--no-trunc").lines();
        assertThat(containers).hasSize(2);
        LabHost second = lab.host(2);
        assertThat(second.docker("ps", "-q", "--no-trunc", "--filter", "scope=swarm")
                        .lines())
                .hasSize(4)
                .containsAll(containers);
        assertThat(second.docker("exec", containers.getFirst(), "hostname").expect())
                .isEqualTo(worker.name());
        // On a busy machine, restarting a daemon can take longer than the default heartbeat timeout.
        first.docker("swarm", "update", "--dispatcher-heartbeat", "60s").expect();
        worker.kill();
        worker.restart();
        swarm.assertAllReady(first);
        assertThat(worker.docker("ps", "-q", "--no-trunc").lines()).containsExactlyInAnyOrderElementsOf(containers);
        assertThat(taskIds(first, "web")).isEqualTo(tasks);
        first.docker("swarm", "update", "--dispatcher-heartbeat", "5s").expect();

        first.docker("service", "scale", "--detach", "web=6").expect();
        swarm.awaitRunning(first, "web", 6);
        first.docker(
                        "service",
                        "update",
                        "--no-resolve-image",
                        "--image",
                        image + ":2",
                        "--update-parallelism",
                        "3",
                        "web")
                .expect();
        assertThat(first.docker("service", "ps", "web", "-f", "desired-state=running", "--format", "{{.Image}}")
                        .lines())
                .hasSize(6)
                .containsOnly(image + ":2");

        first.docker("node", "update", "--availability", "drain", worker.name()).expect();
        Await.until(
                "a drained node runs nothing",
                LabSwarm.SOON,
                () -> worker.docker("ps", "-q").out().isBlank()
                        && swarm.runningTasks(first, "web").size() == 6,
                () -> first.docker("service", "ps", "web").out());
        first.docker("node", "update", "--availability", "active", worker.name())
                .expect();
        other.powerOff();
        Await.until(
                "the tasks of a dead node run elsewhere",
                LabSwarm.SOON,
                () -> swarm.runningTasks(first, "web").size() == 6
                        && swarm.runningTasks(first, "web").stream().allMatch(task -> task.endsWith(worker.name())),
                () -> first.docker("service", "ps", "web").out());

        first.docker("service", "rm", "web").expect();
        Await.untilEquals(
                "no container is left",
                LabSwarm.SOON,
                "",
                () -> worker.docker("ps", "-aq").expect());
    }

    /** The manager is a Docker 28; one worker has Debian 12's containerd 1.6, the other a containerd 2. */
    @Test
    void skepWorkersRunUnderDockerManager() throws Exception {
        LabHost manager = lab.addNewerDocker(1);
        String image = imageFrom(manager);
        LabSwarm swarm = new LabSwarm(lab);
        swarm.init(manager);
        for (LabHost worker : List.of(lab.add(2), lab.addNewerDebian(3))) {
            startSkep(worker);
            swarm.join(worker, "worker");
        }
        assertThat(lab.host(3)
                        .docker("version", "--format", "{{range .Server.Components}}{{.Name}} {{.Version}} {{end}}")
                        .out())
                .contains("containerd 2.");
        manager.docker("node", "update", "--availability", "drain", manager.name())
                .expect();
        createSecret(manager);
        create(manager, "web", image + ":1", "--replicas", "4", "--env", "TASK={{.Task.Slot}}", "--secret", "word");
        swarm.awaitRunning(manager, "web", 4);
        for (LabHost worker : swarm.workers()) {
            assertThat(swarm.runningTasks(manager, "web"))
                    .filteredOn(task -> task.endsWith(worker.name()))
                    .hasSize(2);
        }
        swarm.awaitLogs(manager, "web", LOGS);
        for (LabHost worker : swarm.workers()) {
            worker.docker("swarm", "leave").expect();
            assertThat(worker.docker("ps", "-aq").expect()).isEmpty();
        }
    }

    @Test
    void skepWorkerSurvivesDockerLeaderLoss() throws Exception {
        LabHost leader = lab.addNewerDocker(1);
        String image = imageFrom(leader);
        LabSwarm swarm = new LabSwarm(lab);
        swarm.init(leader);
        for (int i = 2; i <= 3; i++) {
            LabHost manager = lab.addNewerDocker(i);
            manager.start(EngineKind.DOCKER);
            swarm.join(manager, "manager");
        }
        LabHost worker = lab.add(4);
        startSkep(worker);
        swarm.join(worker, "worker");
        create(leader, "web", image + ":1", "--replicas", "2", "--constraint", "node.role==worker");
        swarm.awaitRunning(leader, "web", 2);
        List<String> containers = worker.docker("ps", "-q", "--no-trunc").lines();

        leader.powerOff();
        LabHost asked = swarm.otherManager(leader);
        Await.until(
                "there is another leader, and the worker has found it",
                LabSwarm.SOON,
                () -> swarm.nodes(asked).values().stream().anyMatch(state -> state.equals("Ready Active Leader"))
                        && swarm.node(asked, worker).equals("Ready Active"),
                () -> swarm.nodes(asked).toString());
        asked.docker("service", "scale", "--detach", "web=4").expect();
        swarm.awaitRunning(asked, "web", 4);
        assertThat(worker.docker("ps", "-q", "--no-trunc").lines()).hasSize(4).containsAll(containers);
    }

    /** Skep and Docker nodes each have a local network of the same name, with different settings. */
    @Test
    void attachesServiceToNodeLocalNetwork() {
        LabSwarm swarm = new LabSwarm(lab);
        for (int i = 1; i <= 3; i++) {
            LabHost host = lab.add(i);
            if (i == 3) {
                host.start(EngineKind.DOCKER);
            } else {
                host.startWithContainers();
            }
            host.load(lab.image());
            if (i == 1) {
                swarm.init(host);
            } else {
                swarm.join(host, "worker");
            }
            String subnet = "10.61." + i + ".0/24";
            host.docker("network", "create", "--config-only", "--subnet", subnet, "comb")
                    .expect();
        }
        LabHost manager = lab.host(1);
        manager.docker("network", "create", "--scope=swarm", "--config-from=comb", "-d=bridge", "hive")
                .expect();
        swarm.createService(manager, "web", "--mode", "global", "--network", "hive");
        swarm.awaitRunning(manager, "web", 3);
        for (LabHost host : lab.hosts()) {
            String container = host.docker("ps", "-q").expect();
            assertThat(host.docker("exec", container, "ip", "-4", "address").expect())
                    .contains(" 10.61." + host.number() + ".");
            assertThat(networks(host)).isEqualTo("hive bridge swarm");
        }
        manager.docker("service", "rm", "web").expect();
        for (LabHost worker : swarm.workers()) {
            Await.untilEquals("nothing is left at " + worker.name(), LabSwarm.SOON, "", () -> networks(worker));
        }
        Await.untilSucceeds(() -> manager.docker("network", "rm", "hive"));
        assertThat(networks(manager)).isEmpty();
    }

    private static String networks(LabHost host) {
        return host.docker("network", "ls", "-f", "name=hive", "--format", "{{.Name}} {{.Driver}} {{.Scope}}")
                .expect();
    }

    /** Uses a Skep manager, with Skep and Docker workers. */
    @Test
    void pullsPrivateImageWithServiceCredentials() throws Exception {
        LabHost manager = lab.add(1);
        try (TokenRegistry closed =
                new TokenRegistry(Files.createDirectories(lab.state().resolve("closed")), lab.gateway())) {
            manager.startWithContainers("--insecure-registry", closed.address);
            LabSwarm swarm = new LabSwarm(lab);
            swarm.init(manager);
            LabHost worker = lab.add(2);
            worker.startWithContainers("--insecure-registry", closed.address);
            LabHost guest = lab.add(3);
            guest.start(EngineKind.DOCKER_WITH_REGISTRY, "--insecure-registry", closed.address);
            for (LabHost each : List.of(worker, guest)) {
                swarm.join(each, "worker");
            }
            assertThat(worker.docker("info").expect()).contains(closed.address);

            manager.load(lab.image());
            manager.docker("login", "-u", "bee", "-p", "honey", closed.address).expect();
            String image = closed.address + "/hive/secret";
            for (String tag : List.of("1", "2")) {
                manager.docker("tag", "bb:" + tag, image + ":" + tag).expect();
                manager.docker("push", "-q", image + ":" + tag).expect();
            }
            // The cluster passes on an image that a manager has and no node can pull.
            manager.docker("rmi", image + ":2").expect();
            create(manager, "known", image + ":1", "--with-registry-auth", "--mode", "global");
            swarm.awaitRunning(manager, "known", 3);
            create(manager, "stranger", image + ":2", "--constraint", "node.hostname==" + worker.name());
            Await.untilContains(() -> refusals(manager), "unauthorized: no such bee");
        }
    }

    private static String refusals(LabHost manager) {
        return manager.docker("service", "ps", "--no-trunc", "--format", "{{.Error}}", "stranger")
                .out();
    }
}
