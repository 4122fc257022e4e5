package io.skep.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;

/**
 * Tests the failures that a cluster of three Skep managers and two Docker workers tolerates. Each test leaves the
 * cluster healthy for the next.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Order(2)
class FaultToleranceTest {
    private final Lab lab = new Lab("fail");
    private final LabSwarm swarm = new LabSwarm(lab);

    @BeforeAll
    void form() {
        for (int i = 1; i <= 5; i++) {
            // The second manager has a small disk of its own, to be filled.
            LabHost host = switch (i) {
                case 2 -> lab.add(i, "--disk", "48m");
                case 5 -> lab.addNewerDocker(i);
                default -> lab.add(i);
            };
            host.start(i <= 3 ? EngineKind.SKEP : EngineKind.DOCKER);
            if (i > 3) {
                host.load(lab.image());
            }
            if (i == 1) {
                swarm.init(host);
            } else {
                swarm.join(host, i <= 3 ? "manager" : "worker");
            }
        }
        swarm.createService(lab.host(1), "steady", "--replicas", "4");
        swarm.awaitRunning(lab.host(1), "steady", 4);
    }

    @AfterAll
    void close() {
        lab.close();
    }

    @Test
    @Order(1)
    void noAcknowledgedWriteIsLostWhenTheLeaderIsKilled() throws Exception {
        for (int round = 0; round < 3; round++) {
            LabHost leader = swarm.leader(lab.host(1));
            LabHost writer = swarm.otherManager(leader);
            List<String> acknowledged = Collections.synchronizedList(new ArrayList<>());
            AtomicBoolean enough = new AtomicBoolean();
            String prefix = "write" + round + "x";
            Thread writes = Thread.startVirtualThread(() -> {
                for (int i = 0; !enough.get(); i++) {
                    String name = prefix + i;
                    Shell.Result result = writer.docker(
                            "service",
                            "create",
                            "--detach",
                            "--no-resolve-image",
                            "--replicas",
                            "0",
                            "--name",
                            name,
                            "bb:1");
                    if (result.status() == 0) {
                        acknowledged.add(name);
                    }
                }
            });
            Await.until("some writes", LabSwarm.SOON, () -> acknowledged.size() >= 10, acknowledged::toString);
            leader.kill();
            int before = acknowledged.size();
            Await.until(
                    "writes go on", LabSwarm.SOON, () -> acknowledged.size() >= before + 10, acknowledged::toString);
            enough.set(true);
            writes.join();
            leader.restart();
            swarm.assertAllReady(leader);
            for (LabHost host : swarm.managers()) {
                assertThat(host.docker("service", "ls", "--format", "{{.Name}}").lines())
                        .as("services that %s knows", host.name())
                        .containsAll(acknowledged);
            }
            List<String> remove = new ArrayList<>(List.of("service", "rm"));
            remove.addAll(acknowledged);
            writer.docker(remove.toArray(String[]::new)).expect();
        }
        assertThat(swarm.runningTasks(lab.host(1), "steady")).hasSize(4);
    }

    @Test
    @Order(2)
    void partitionedLeaderIsReplacedAndRejoins() throws Exception {
        LabHost leader = swarm.leader(lab.host(1));
        String id = nodeId(leader);
        LabHost other = swarm.otherManager(leader);
        leader.disconnect();
        swarm.createService(other, "during-cut", "--replicas", "2");
        swarm.awaitRunning(other, "during-cut", 2);
        Await.until(
                "the cut manager is shown as unreachable, and its node as lost",
                LabSwarm.SOON,
                () -> swarm.node(other, leader).equals("Down Drain Unreachable"),
                () -> swarm.nodes(other).toString());
        // The new leader detected the loss without waiting for the heartbeat timeout.
        assertThat(managerLogs()).contains("manager is unreachable, reporting its node as lost node.id=" + id);
        assertThat(swarm.leader(other)).isNotSameAs(leader);
        assertThat(leader.docker("service", "create", "--detach", "--name", "lost", "bb:1")
                        .expectFailure())
                .contains("The swarm does not have a leader");
        leader.reconnect();
        Await.until(
                "the reconnected manager is reachable",
                LabSwarm.SOON,
                () -> swarm.node(other, leader).endsWith("Reachable"),
                () -> swarm.nodes(other).toString());
        assertThat(leader.docker("service", "ls", "--format", "{{.Name}}").lines())
                .contains("during-cut")
                .doesNotContain("lost");
        other.docker("service", "rm", "during-cut").expect();
    }

    @Test
    @Order(3)
    void reschedulesTasksOfFailedWorker() throws Exception {
        LabHost dead = lab.host(5);
        LabHost asked = lab.host(1);
        String id = nodeId(dead);
        dead.powerOff();
        Await.until(
                "all tasks run on the other worker",
                Duration.ofSeconds(90),
                () -> swarm.runningTasks(asked, "steady").stream()
                                .filter(task -> task.endsWith(lab.host(4).name()))
                                .count()
                        == 4,
                () -> asked.docker("service", "ps", "steady").out());
        assertThat(swarm.node(asked, dead)).startsWith("Down");
        // The broken connection revealed the loss long before the next heartbeat was due.
        assertThat(managerLogs()).contains("session expired node.id=" + id + ": node is unreachable");
        dead.powerOn();
        dead.restart();
        swarm.assertAllReady(asked);
    }

    private static String nodeId(LabHost host) {
        return host.docker("info", "--format", "{{.Swarm.NodeID}}").expect().strip();
    }

    private String managerLogs() throws IOException {
        StringBuilder logs = new StringBuilder();
        for (LabHost manager : swarm.managers()) {
            logs.append(Files.readString(manager.log()));
        }
        return logs.toString();
    }

    @Test
    @Order(4)
    void tokensAreCheckedAndRotated() {
        LabHost manager = lab.host(1);
        LabHost stranger = lab.add(6);
        stranger.start(EngineKind.DOCKER);
        String old = swarm.token("worker");
        String wrong = old.substring(0, old.length() - 4) + "0000";
        assertThat(stranger.docker("swarm", "join", "--token", wrong, manager.address() + ":2377")
                        .expectFailure())
                .contains("A valid join token is necessary to join this cluster");
        manager.docker("swarm", "join-token", "--rotate", "-q", "worker").expect();
        assertThat(stranger.docker("swarm", "join", "--token", old, manager.address() + ":2377")
                        .expectFailure())
                .contains("A valid join token is necessary to join this cluster");
        assertThat(stranger.docker("swarm", "join", "--token", swarm.token("manager"), manager.address() + ":2377")
                        .expectFailure())
                .contains("cannot be a manager");
        stranger.docker("swarm", "join", "--token", swarm.token("worker"), manager.address() + ":2377")
                .expect();
        assertThat(manager.docker("node", "promote", stranger.name()).expectFailure())
                .contains("only Skep nodes can be managers of this swarm");
        stranger.docker("swarm", "leave").expect();
        Await.until(
                "the node that left is down",
                LabSwarm.SOON,
                () -> swarm.node(manager, stranger).startsWith("Down"),
                () -> swarm.nodes(manager).toString());
        manager.docker("node", "rm", stranger.name()).expect();
        assertThat(swarm.nodes(manager)).doesNotContainKey(stranger.name());
        stranger.powerOff();
    }

    @Test
    @Order(5)
    void rotatesRootCaOnAllNodes() {
        LabHost manager = lab.host(1);
        swarm.assertAllReady(manager);
        String root = manager.docker("swarm", "ca").expect();
        manager.docker("swarm", "ca", "--rotate", "--quiet").expect();
        assertThat(manager.docker("swarm", "ca").expect()).isNotEqualTo(root);
        swarm.assertAllReady(manager);
    }

    @Test
    @Order(6)
    void aFullDiskOnAManagerLosesNothing() {
        LabHost full = lab.host(2);
        LabHost other = lab.host(1);
        String ballast = full.directory().resolve("data/ballast").toString();
        full.exec("dd", "if=/dev/zero", "of=" + ballast, "bs=1M");
        for (int i = 0; i < 20; i++) {
            other.docker(
                            "service",
                            "create",
                            "--detach",
                            "--no-resolve-image",
                            "--replicas",
                            "0",
                            "--name",
                            "full" + i,
                            "--label",
                            "ballast=" + "x".repeat(4000),
                            "bb:1")
                    .expect();
        }
        full.exec("rm", ballast).expect();
        Await.until(
                "the manager with free space again knows all services",
                LabSwarm.SOON,
                () -> full.docker("service", "ls", "-q", "--filter", "label=ballast")
                                .out()
                                .lines()
                                .count()
                        == 20,
                () -> full.docker("service", "ls").toString());
        for (int i = 0; i < 20; i++) {
            full.docker("service", "rm", "full" + i).expect();
        }
    }

    @Test
    @Order(7)
    void allMachinesRestartAtOnce() {
        String nodes = lab.host(1)
                .docker("node", "ls", "-q")
                .expect()
                .lines()
                .sorted()
                .toList()
                .toString();
        for (int i = 1; i <= 5; i++) {
            lab.host(i).powerOff();
        }
        for (int i = 1; i <= 5; i++) {
            lab.host(i).powerOn();
            lab.hosts("restart", String.valueOf(i));
        }
        for (int i = 1; i <= 5; i++) {
            lab.hosts("wait", String.valueOf(i));
        }
        LabHost asked = lab.host(2);
        Await.untilSucceeds(() -> asked.docker("node", "ls"));
        swarm.assertAllReady(asked);
        assertThat(asked.docker("node", "ls", "-q")
                        .expect()
                        .lines()
                        .sorted()
                        .toList()
                        .toString())
                .isEqualTo(nodes);
        swarm.awaitRunning(asked, "steady", 4);
    }

    @Test
    @Order(8)
    void survivesAddressChangeOfEveryManager() {
        // In the second round, a manager's cached peer addresses are older than those in its Raft log.
        for (int i = 1; i <= 6; i++) {
            String address = lab.net() + ".10" + i;
            LabHost host = lab.host((i - 1) % 3 + 1);
            host.stop();
            host.changeAddress(address);
            host.start(EngineKind.SKEP, "--swarm-advertise-addr", address);
            Await.untilEquals(
                    "the manager is part of the quorum under its new address",
                    LabSwarm.SOON,
                    address + ":2377 reachable",
                    () -> host.docker(
                                    "node",
                                    "inspect",
                                    "self",
                                    "--format",
                                    "{{.ManagerStatus.Addr}} {{.ManagerStatus.Reachability}}")
                            .out()
                            .strip());
            // A worker fails over only to addresses that it received before it lost its manager.
            for (LabHost worker : swarm.workers()) {
                Await.until(
                        worker.name() + " was told the new address",
                        LabSwarm.SOON,
                        () -> worker.managers().contains(address + ":2377"),
                        () -> worker.managers().toString());
            }
        }
        swarm.assertAllReady(lab.host(3));
        swarm.createService(lab.host(2), "after-move", "--replicas", "2");
        swarm.awaitRunning(lab.host(1), "after-move", 2);
        assertThat(swarm.runningTasks(lab.host(1), "steady")).hasSize(4);
    }
}
