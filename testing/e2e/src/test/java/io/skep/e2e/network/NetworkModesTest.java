package io.skep.e2e.network;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;

/**
 * Tests network modes and fixed addresses on a manager and a worker. The service app joins vpn, which has a fixed
 * address, and serves HTTP. Both start on the worker, and the service probe requests pages from the manager.
 */
@Tag("privileged")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class NetworkModesTest {
    private static final String ADDRESS = "10.141.41.200";
    private static final String IDLE = "trap 'exit 0' TERM; sleep 3600 & wait";

    /** After SIGTERM, it keeps running while the file /linger exists. */
    private static final String APP = "hostname >/tmp/index.html; httpd -h /tmp;"
            + " trap 'touch /stopping; while [ -e /linger ]; do sleep 0.1; done; exit 0' TERM; sleep 3600 & wait";

    private final Lab lab = new Lab("nmode");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost manager = lab.add(1);
    private final LabHost worker = lab.add(2);

    @BeforeAll
    void deploy() {
        Path image = lab.image();
        lab.hosts().parallelStream().forEach(host -> {
            host.startWithContainers(List.of("env", "DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1"));
            host.load(image);
        });
        swarm.init(manager, "--dispatcher-heartbeat", "2s");
        swarm.join(worker, "worker");
        swarm.assertAllReady(manager);
        manager.docker(
                        "network",
                        "create",
                        "-d",
                        "overlay",
                        "--subnet",
                        "10.141.41.0/24",
                        "--ip-range",
                        "10.141.41.0/25",
                        "net")
                .expect();
        manager.docker("node", "update", "--label-add", "app=yes", worker.name())
                .expect();
        create("probe", IDLE, "--network", "net", "--constraint", "node.role==manager");
        create(
                "app",
                APP,
                "--stop-grace-period",
                "1m",
                "--label",
                "io.skep.network-mode=service:vpn",
                "--constraint",
                "node.labels.app==yes",
                "--restart-condition",
                "none");
        assertThat(manager.skep("why", "app").out()).contains("waiting for service vpn");
        // It becomes healthy only if the companion starts before that.
        create(
                "vpn",
                IDLE,
                "--network",
                "net",
                "--label",
                "io.skep.addresses=net=" + ADDRESS,
                "--restart-delay",
                "100ms",
                "--health-cmd",
                "wget -q -O /dev/null http://127.0.0.1/",
                "--health-interval",
                "500ms",
                "--health-start-period",
                "5m",
                "--health-retries",
                "1000");
        swarm.awaitRunning(manager, "probe", 1);
    }

    @AfterAll
    void close() {
        lab.close();
    }

    private void create(String name, String script, String... flags) {
        List<String> command =
                new ArrayList<>(List.of("service", "create", "--detach", "--no-resolve-image", "--name", name));
        command.addAll(List.of(flags));
        command.addAll(List.of("bb:1", "sh", "-c", script));
        manager.docker(command.toArray(String[]::new)).expect();
    }

    private static String container(LabHost host, String service) {
        return host.docker("ps", "-q", "--filter", "label=com.docker.swarm.service.name=" + service)
                .expect();
    }

    private static String inside(LabHost host, String service, String script) {
        return host.docker("exec", container(host, service), "sh", "-c", script).expect();
    }

    private String linger() {
        inside(worker, "app", "touch /linger");
        return container(worker, "app");
    }

    /** Lets a lingering container exit, once it has received SIGTERM. */
    private void release(String container) {
        Await.untilEquals(
                "app is stopping",
                LabSwarm.SOON,
                0,
                () -> worker.docker("exec", container, "test", "-e", "/stopping")
                        .status());
        // The exit of the container can kill this process.
        worker.docker("exec", container, "rm", "/linger");
    }

    private String state(String container, String field) {
        return worker.docker("inspect", "--format", "{{.State." + field + "}}", container)
                .expect();
    }

    /** Waits until app serves from a new container of vpn on a host, and returns that container. */
    private String awaitServing(LabHost host, String previous) {
        String probe = container(manager, "probe");
        Supplier<String> page =
                () -> manager.docker("exec", probe, "timeout", "2", "wget", "-qO-", "http://" + ADDRESS + "/")
                        .out()
                        .strip();
        Await.until(
                "app serves in the namespace of a new task of vpn on " + host.name(),
                LabSwarm.SOON,
                () -> {
                    // A companion has its provider's host name, which is the ID of that container.
                    String vpn = container(host, "vpn");
                    return !vpn.isEmpty() && !vpn.equals(previous) && page.get().equals(vpn);
                },
                () -> manager.docker("service", "ps", "--no-trunc", "vpn", "app")
                        .out());
        return container(host, "vpn");
    }

    @Test
    @Order(1)
    void companionHasTheNamespaceAndTheFilesOfItsProvider() {
        awaitServing(worker, "");
        swarm.awaitRunning(manager, "vpn", 1);

        String view = "readlink /proc/self/ns/net; cat /etc/hosts /etc/resolv.conf";
        assertThat(inside(worker, "app", view)).contains(ADDRESS).isEqualTo(inside(worker, "vpn", view));
    }

    @Test
    @Order(2)
    void modeNoneHasOnlyLoopback() {
        create("offline", IDLE, "--label", "io.skep.network-mode=none", "--constraint", "node.role==manager");
        swarm.awaitRunning(manager, "offline", 1);

        assertThat(inside(manager, "offline", "ip -o addr").lines())
                .isNotEmpty()
                .allMatch(line -> line.contains(" lo "));
    }

    @Test
    @Order(3)
    void updateOfTheProviderStopsTheCompanionFirst() {
        String before = awaitServing(worker, "");
        String app = linger();
        manager.docker("service", "update", "--detach", "--force", "--update-order", "start-first", "vpn")
                .expect();
        release(app);
        Await.untilEquals("vpn has stopped", LabSwarm.SOON, "false", () -> state(before, "Running"));

        assertThat(Instant.parse(state(before, "FinishedAt"))).isAfter(Instant.parse(state(app, "FinishedAt")));

        awaitServing(worker, before);
    }

    @Test
    @Order(4)
    void nodeStopsTheCompanionOfACrashedProviderWithoutAManager() {
        String before = awaitServing(worker, "");
        String app = linger();
        manager.pause();
        try {
            worker.docker("kill", before).expect();
            Await.untilEquals(
                    "app has only loopback",
                    LabSwarm.SOON,
                    "",
                    () -> inside(worker, "app", "ip route; ip -o addr | sed '/ lo /d'"));
            release(app);
            Await.untilEquals("app has stopped", LabSwarm.SOON, "", () -> container(worker, "app"));
        } finally {
            manager.resume();
        }

        awaitServing(worker, before);
        assertThat(manager.docker("service", "ps", "--format", "{{.CurrentState}}", "app")
                        .lines())
                .noneMatch(state -> state.startsWith("Failed"));
    }

    @Test
    @Order(5)
    void groupAndAddressMoveWhenTheirNodeIsLost() {
        String before = awaitServing(worker, "");
        manager.docker("node", "update", "--label-add", "app=yes", manager.name())
                .expect();
        worker.powerOff();

        awaitServing(manager, before);
    }
}
