package io.skep.e2e.network;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.SocketTimeoutException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * Tests reachability through the routing mesh, and the conditions that nodes report when a port or a data path is
 * unusable.
 */
class MeshPathsTest {
    private static final String IMAGE = "perl:1";
    private static final String WEB = """
            mkdir /www; echo "$0" >/www/index.html
            httpd -p 81 -h /www; exec httpd -f -p 80 -h /www
            """;

    /** Answers each packet to UDP port 5000 with $VERSION. */
    private static final String UDP = """
            socket(S, 2, 2, 0); bind(S, pack("Snx12", 2, 5000));
            while ($from = recv(S, $_, 9, 0)) { send(S, $ENV{VERSION}, 0, $from) }
            """;

    private final Lab lab = new Lab("mesh");
    private final LabSwarm swarm = new LabSwarm(lab);

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void publishedPortsRespondOnAllNodesAndFaultsAreReported() throws IOException {
        LabHost manager = lab.add(1);
        LabHost worker = lab.add(2);
        manager.startWithContainers();
        worker.startWithContainers();
        manager.load(lab.image(IMAGE, List.of("/usr/bin/perl")));
        swarm.init(manager);
        swarm.join(worker, "worker");
        // This comes first, because nodes report it with a delay. The worker's session is an established connection.
        Await.untilEquals(
                "both nodes are ready",
                LabSwarm.SOON,
                List.of("Ready", "Ready"),
                () -> manager.docker("node", "ls", "--format", "{{.Status}}").lines());
        nft(
                manager,
                "add table inet filter; add chain inet filter input { type filter hook input priority 0; };"
                        + " add rule inet filter input iifname != lo ip saddr " + worker.address()
                        + " tcp dport 2377 ct state new drop");

        manager.exec("sh", "-c", "busybox httpd -f -p 9100 >/dev/null 2>&1 & echo $! >/run/holder.pid")
                .expect();
        manager.docker("network", "create", "--driver", "overlay", "backend").expect();
        create("shop", "-p 8080:80 -p 9100:80 -p mode=host,published=8090,target=80", "sh", "-c", WEB, "shop");
        create("blog", "-p 8081:80 --network backend", "sh", "-c", WEB, "blog");
        create(
                "udp",
                "-p 5000:5000/udp -p mode=host,published=5001,target=5000,protocol=udp -e VERSION=1",
                "perl",
                "-e",
                UDP);
        List.of("shop", "blog", "udp").forEach(service -> swarm.awaitRunning(manager, service, 1));

        tasksReachPublishedPortsOnly(manager, worker);
        aPortConflictIsLimitedToItsNode(manager, worker);
        udpFlowsFollowAnUpdate(manager, worker);
        aBlockedPathIsReported(manager, worker);
    }

    private static void nft(LabHost host, String commands) {
        host.exec("nft", commands).expect();
    }

    private void create(String name, String flags, String... command) {
        List<String> all = new ArrayList<>(List.of(("service create --detach --no-resolve-image --stop-signal KILL"
                        + " --constraint node.role==manager --name " + name + " " + flags + " " + IMAGE)
                .split(" ", -1)));
        all.addAll(List.of(command));
        lab.host(1).docker(all.toArray(String[]::new)).expect();
    }

    private static String container(LabHost host, String service) {
        return host.docker("ps", "-q", "--filter", "name=" + service + ".1").expect();
    }

    private static void tasksReachPublishedPortsOnly(LabHost manager, LabHost worker) {
        Await.untilPrintsOnly(() -> worker.exec("curl", "-sm2", worker.address() + ":8080"), "shop");
        String blog = container(manager, "blog");
        String fetch = "for url in %1$s:8080 %1$s:8090 %2$s:8080; do timeout 20 wget -qO- http://$url; done"
                .formatted(manager.address(), worker.address());
        assertThat(manager.docker("exec", blog, "sh", "-c", fetch).lines()).containsExactly("shop", "shop", "shop");
        assertThat(manager.docker("run", "--rm", IMAGE, "sh", "-c", fetch).lines())
                .containsExactly("shop", "shop", "shop");

        String format = "{{.NetworkSettings.Networks.ingress.IPAddress}}";
        String shop = manager.docker("inspect", "-f", format, container(manager, "shop"))
                .expect();
        assertThat(manager.docker("exec", blog, "timeout", "1", "wget", "-qO-", "http://" + shop + ":81")
                        .out())
                .isEmpty();
        assertThat(manager.docker("exec", blog, "timeout", "1", "nslookup", shop)
                        .out())
                .doesNotContain("shop");
        // Replicas that advertise the address of their host name must get one that the others can use.
        assertThat(manager.docker("exec", blog, "hostname", "-i").expect())
                .isEqualTo(manager.docker("inspect", "-f", format.replace("ingress", "backend"), blog)
                        .expect());
    }

    private static void aPortConflictIsLimitedToItsNode(LabHost manager, LabHost worker) {
        Await.untilPrintsOnly(() -> worker.exec("curl", "-sm2", worker.address() + ":9100"), "shop");
        Await.untilPrints(() -> manager.skep("why", "shop"), "port 9100/tcp of service shop", "busybox (process ");
        manager.exec("sh", "-c", "kill $(cat /run/holder.pid)").expect();
        Await.untilPrintsOnly(() -> worker.exec("curl", "-sm2", manager.address() + ":9100"), "shop");
        assertThat(manager.docker("info").err()).doesNotContain("9100");
    }

    private static void udpFlowsFollowAnUpdate(LabHost manager, LabHost worker) throws IOException {
        try (DatagramSocket direct = new DatagramSocket();
                DatagramSocket forwarded = new DatagramSocket();
                DatagramSocket hostMode = new DatagramSocket()) {
            for (String version : List.of("1", "2")) {
                Await.untilEquals(
                        "version " + version + " answers",
                        LabSwarm.SOON,
                        version.repeat(3),
                        () -> ask(direct, manager, 5000) + ask(forwarded, worker, 5000) + ask(hostMode, manager, 5001));
                if (version.equals("1")) {
                    manager.docker("service", "update", "-d", "--no-resolve-image", "--env-add", "VERSION=2", "udp")
                            .expect();
                }
            }
        }
    }

    private static String ask(DatagramSocket socket, LabHost host, int port) {
        try {
            socket.setSoTimeout(50);
            socket.send(new DatagramPacket(new byte[1], 1, InetAddress.ofLiteral(host.address()), port));
            DatagramPacket answer = new DatagramPacket(new byte[9], 9);
            socket.receive(answer);
            return new String(answer.getData(), 0, answer.getLength(), StandardCharsets.UTF_8);
        } catch (SocketTimeoutException e) {
            return "-";
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static void aBlockedPathIsReported(LabHost manager, LabHost worker) throws IOException {
        String blocked = "this node and " + manager.address() + " is blocked on 2377/tcp (cluster management)";
        Await.until(
                "the worker reports the path",
                Duration.ofMinutes(2),
                () -> worker.docker("info").err().contains(blocked),
                () -> worker.docker("info").err());
        Shell.Result check = worker.skep("net", "check", "--wait", "0");
        assertThat(check.status()).isEqualTo(1);
        assertThat(check.out()).contains(blocked + "\n", "ufw allow 2377/tcp");
        nft(manager, "delete table inet filter");
        worker.skep("net", "check").expect();
        assertThat(Files.readString(manager.log())).doesNotContain("is blocked");
    }
}
