package io.skep.e2e.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.SharedHosts;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Serves each kind of backend through both nodes of a cluster. A third host is the device, and the tunnel's far end.
 */
@Order(SharedHosts.ORDER)
class RoutesToAnythingTest {
    private static final String MODULES = System.getProperty("skep.home") + "/testing/lint/node_modules";
    private static final String LABEL = "--label=io.skep.proxy.";
    private static final String ON_WORKER = "--constraint=node.role==worker";

    @RegisterExtension
    private final SharedHosts shared = new SharedHosts();

    @Test
    void servesEveryKindOfBackend() throws Exception {
        ProxyLab cluster = new ProxyLab(shared.manager());
        LabHost manager = cluster.manager();
        LabHost worker = shared.lab().host(2);
        cluster.swarm().join(worker, "worker");
        Path certificate = shared.lab().state().resolve("device.pem");
        createServices(cluster, worker, certificate);
        LabHost device = startDevice(certificate, worker);
        manager.skep(
                        "proxy",
                        "route",
                        "add",
                        "nas.home",
                        "https://" + device.address() + ":5001",
                        "--tls=" + certificate)
                .expect();

        for (LabHost node : List.of(manager, worker)) {
            assertThat(cluster.curl(node.address(), "https://nas.home").expect())
                    .isEqualTo("device");
            cluster.awaitResponse(node.address(), "https://hub.home", "app: hub");
            cluster.awaitResponse(node.address(), "https://secure.home", "app: secure");
            cluster.awaitResponse(node.address(), "https://secure.home/side/name", "companion");
            cluster.awaitResponse(node.address(), "https://dns.home", "app: dns");
            Await.untilPrints(() -> cluster.curl(node.address(), "http://dns:8053"), "app: dns");
            Await.untilPrints(
                    () -> Shell.run(
                            "bash",
                            "-c",
                            "exec 3<>/dev/udp/" + node.address() + "/8053; echo echo >&3; timeout 2 head -c4 <&3"),
                    "echo");
        }
        String task = worker.docker("ps", "-qf", "name=dns").expect().strip();
        assertThat(worker.docker("exec", task, "/bin/busybox", "ip", "route").expect())
                .contains("default via " + shared.lab().gateway());
        assertThat(worker.networkDifferences()).isEmpty();
        socketIoKeepsItsTask(cluster, worker);
        tunnelClientsAreOutside(cluster, device);

        manager.docker(
                        "service",
                        "update",
                        "-d",
                        "--no-resolve-image",
                        "--constraint-rm=node.role==worker",
                        "--constraint-add=node.role==manager",
                        "--env-add=APP=moved",
                        "hub")
                .expect();
        cluster.awaitResponse(worker.address(), "https://hub.home", "app: moved");
    }

    private void createServices(ProxyLab cluster, LabHost worker, Path certificate) throws IOException {
        LabHost manager = cluster.manager();
        Path key = Path.of(certificate + ".key");
        Shell.run(
                        "openssl",
                        "req",
                        "-x509",
                        "-newkey=rsa:2048",
                        "-nodes",
                        "-subj=/CN=device",
                        "-out=" + certificate,
                        "-keyout=" + key)
                .expect();
        String pem = Files.readString(certificate);
        cluster.createScript(
                List.of("/app/chat.mjs", "/node_modules"),
                "chat",
                "chat.home",
                "--replicas=2",
                "--mount=type=bind,readonly,dst=/node_modules,src=" + MODULES,
                LABEL + "io.path=/socket.io",
                LABEL + "io.port=3001",
                LABEL + "io.options=sticky");
        cluster.createApp("hub", "hub.home", ON_WORKER, "--network=host");
        cluster.createApp(
                "secure",
                "secure.home",
                "--env=PEM=" + pem + Files.readString(key),
                "--publish=mode=host,published=3443,target=3443",
                "--endpoint-mode=dnsrr",
                LABEL + "port=3443",
                LABEL + "tls=" + pem,
                LABEL + "side.path=/side",
                LABEL + "side.port=8080",
                LABEL + "side.tls=none",
                LABEL + "side.options=strip-path");
        manager.docker(
                        "service",
                        "create",
                        "-d",
                        "--no-resolve-image",
                        "--name=side",
                        "--label=io.skep.network-mode=service:secure",
                        "bb:1",
                        "sh",
                        "-c",
                        "echo companion >/name; exec httpd -f -p 8080 -h /")
                .expect();
        for (LabHost node : List.of(manager, worker)) {
            node.docker(
                            "network",
                            "create",
                            "--config-only",
                            "-oparent=eth0",
                            "--subnet=" + shared.lab().net() + ".0/24",
                            "--gateway=" + shared.lab().gateway(),
                            "--ip-range=" + shared.lab().net() + ".64/28",
                            "here")
                    .expect();
        }
        manager.docker("network", "create", "-dmacvlan", "--scope=swarm", "--config-from=here", "lan")
                .expect();
        cluster.createApp(
                "dns",
                "dns.home",
                ON_WORKER,
                "--network=lan",
                "--env=UDP_ECHO=1",
                "-p8053:3000",
                "-p8053:3000/udp",
                LABEL + "access=public");
    }

    private LabHost startDevice(Path certificate, LabHost node) throws IOException {
        Path file = Files.writeString(
                shared.lab().state().resolve("device.cfg"), """
                global
                  maxconn 50
                frontend device
                  mode http
                  bind :5001 ssl crt %s
                  http-request return content-type text/plain string device
                listen tunnel
                  bind :80,:443
                  server home %s:8480 send-proxy-v2
                """.formatted(certificate, node.address()));
        LabHost device = shared.lab().add(3);
        device.exec("haproxy", "-D", "-f", file.toString()).expect();
        return device;
    }

    private static void socketIoKeepsItsTask(ProxyLab cluster, LabHost worker) {
        List<String> client = List.of(
                "node", ProxyLab.DATA + "/chat.mjs", MODULES, cluster.manager().address(), worker.address());
        Supplier<Shell.Result> sessions = () -> Shell.run(
                Shell.COMMAND_TIMEOUT,
                Map.of("NODE_EXTRA_CA_CERTS", cluster.rootCertificate().toString()),
                client);
        Await.untilMatches(
                "both nodes to give each session the same of two tasks",
                Shell.COMMAND_TIMEOUT,
                sessions,
                result -> result.status() == 0
                        && result.out().lines().distinct().count() == 1
                        && Stream.of(result.out().strip().split("\\s+", -1))
                                        .distinct()
                                        .count()
                                == 2);
        sessions.get().expect();
    }

    private void tunnelClientsAreOutside(ProxyLab cluster, LabHost tunnel) {
        cluster.manager()
                .skep(
                        "proxy",
                        "up",
                        "--tunnel-port=8480",
                        "--tunnel-source=" + tunnel.address(),
                        "--tunnel-client-address=proxy-protocol")
                .expect();

        assertThat(cluster.curl(
                                tunnel.address(),
                                "http://dns.home",
                                "-L",
                                "--cacert",
                                cluster.rootCertificate().toString(),
                                "-w%{num_redirects}")
                        .expect())
                .contains("x-forwarded-for: " + shared.lab().gateway() + "\n")
                .endsWith("\n1");
        assertThat(cluster.curl(tunnel.address(), "https://nas.home").expect())
                .contains("403 Forbidden", "your address is " + shared.lab().gateway());
    }
}
