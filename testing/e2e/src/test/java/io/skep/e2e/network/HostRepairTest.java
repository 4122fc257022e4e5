package io.skep.e2e.network;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.SharedHosts;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.util.List;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Tests that published ports recover without an operator after other programs change a host's network state. */
@Order(SharedHosts.ORDER)
class HostRepairTest {
    private static final int SERVICE_PORT = 8080;
    private static final int CONTAINER_PORT = 8081;
    private static final String SERVER = "echo hello >/tmp/name; httpd -f -p 80 -h /tmp & trap 'exit 0' TERM; wait";

    @RegisterExtension
    private final SharedHosts shared = new SharedHosts();

    private static boolean answers(LabHost host, int port) {
        try (Socket socket = new Socket()) {
            socket.setSoTimeout(1000);
            socket.connect(new InetSocketAddress(host.address(), port), 300);
            socket.getOutputStream().write("GET /name HTTP/1.0\r\n\r\n".getBytes(StandardCharsets.UTF_8));
            return new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8).endsWith("hello\n");
        } catch (IOException e) {
            return false;
        }
    }

    private void awaitAnswers(String when) {
        Await.until(
                "all published ports answer " + when,
                LabSwarm.SOON,
                () -> answers(shared.lab().host(1), SERVICE_PORT)
                        && answers(shared.lab().host(2), SERVICE_PORT)
                        && answers(shared.lab().host(2), CONTAINER_PORT),
                () -> "");
    }

    private static List<String> repairs(LabHost host) throws IOException {
        return Files.readAllLines(host.log()).stream()
                .filter(line -> line.contains("host network: repaired"))
                .toList();
    }

    @Test
    void publishedPortsSurviveChangesToTheHost() throws IOException {
        LabHost entry = shared.lab().host(1);
        LabHost worker = shared.lab().host(2);
        List<String> earlierAtEntry = repairs(entry);
        List<String> earlierAtWorker = repairs(worker);
        shared.managerAndWorker();
        worker.docker("run", "-d", "-p", CONTAINER_PORT + ":80", "bb:1", "sh", "-c", SERVER)
                .expect();
        entry.docker(
                        "service",
                        "create",
                        "--detach",
                        "--no-resolve-image",
                        "--name=web",
                        "--constraint=node.role==worker",
                        "--publish=" + SERVICE_PORT + ":80",
                        "bb:1",
                        "sh",
                        "-c",
                        SERVER)
                .expect();
        awaitAnswers("at first");
        assertThat(repairs(entry)).isEqualTo(earlierAtEntry);
        assertThat(repairs(worker)).isEqualTo(earlierAtWorker);

        for (String damage : List.of(
                "nft flush ruleset",
                "ip rule flush priority 5170",
                "ip link delete skep-mesh",
                "ip link delete docker_gwbridge")) {
            int before = repairs(worker).size();
            for (LabHost host : shared.lab().hosts()) {
                host.exec("sh", "-c", damage).expect();
            }
            awaitAnswers("after " + damage);
            for (LabHost host : shared.lab().hosts()) {
                assertThat(host.networkDifferences()).as(damage).isEmpty();
            }
            assertThat(repairs(worker)).as(damage).hasSizeGreaterThan(before);
        }
        worker.stop();
        worker.restart();
        worker.exec("nft", "flush", "ruleset").expect();
        awaitAnswers("after a restart and a flush");
        assertThat(worker.docker("info").toString()).doesNotContain("failed to restore");
        aSwarmNetworksNameWinsOverAnIdPrefix(entry, worker);
    }

    /** Shares the cluster. The worker does not have the swarm's network until a container uses it. */
    private static void aSwarmNetworksNameWinsOverAnIdPrefix(LabHost manager, LabHost worker) {
        String id = worker.docker("network", "create", "--subnet=172.30.7.0/24", "local")
                .expect()
                .strip();
        String name = id.substring(0, 6);
        manager.docker("network", "create", "-d", "overlay", "--attachable", "--subnet=10.7.7.0/24", name)
                .expect();
        assertThat(addresses(worker, name)).contains(" 10.7.7.").doesNotContain(" 172.30.7.");
        assertThat(addresses(worker, id.substring(0, 7))).contains(" 172.30.7.");
    }

    private static String addresses(LabHost host, String network) {
        return host.docker("run", "--rm", "--network", network, "bb:1", "busybox", "ip", "-o", "address")
                .expect();
    }
}
