package io.skep.e2e.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.json.JsonView;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * What applications get from the proxy, and what the cluster reports about them, on a manager, a Skep worker and a
 * Docker worker. The broken services start first, so that their times run together.
 */
class ProxyBackendsTest {
    private static final Duration FINDING = Duration.ofMinutes(2);
    private static final String PEER_SCRIPT = """
            mkdir /tmp/cgi-bin; cd /tmp/cgi-bin
            printf '#!/bin/sh\\necho; echo "peer $REMOTE_ADDR"' >peer; chmod +x peer
            httpd -f -p 0.0.0.0:80 -h /tmp & trap exit TERM; wait""";

    private final Lab lab = new Lab("backend");

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void reportsBrokenBackendsAndConfinesInternalOnes() {
        ProxyLab cluster = new ProxyLab(lab, 1);
        LabHost manager = cluster.manager();
        LabHost worker = cluster.start(2);
        cluster.swarm().join(worker, "worker");
        LabHost docker = lab.add(3);
        docker.start(EngineKind.DOCKER);
        docker.load(lab.image());
        cluster.swarm().join(docker, "worker");

        create("wrong", worker, "exec httpd -f -p 0.0.0.0:8080");
        create("loopback", worker, "exec httpd -f -p 127.0.0.1:80");
        create("binary", worker, "exec nc -ll -p 80 -e echo no HTTP");
        create("slow", worker, "exec sleep 600");
        create("far-wrong", docker, "exec httpd -f -p 8080");
        create("far-lost", docker, PEER_SCRIPT);
        cluster.awaitResponse(manager.address(), "https://far-lost.home/cgi-bin/peer", "peer ");
        docker.docker("network", "disconnect", "ingress", container(docker, "far-lost"))
                .expect();
        cluster.awaitResponse(manager.address(), "https://binary.home", "502");
        for (String name : List.of("binary", "far-wrong", "slow")) {
            cluster.swarm().awaitRunning(manager, name, 1);
        }

        thePeerIsOnTheIngressNetwork(cluster, worker, docker);
        internalServicesStayClosedIn(cluster, worker);

        for (String name : List.of("binary", "far-wrong", "slow")) {
            cluster.awaitResponse(manager.address(), "https://" + name + ".home", "50");
        }
        Map<String, String> expected = Map.of(
                "wrong", "nothing listens on port 80/tcp; it listens on 8080/tcp",
                "loopback", "port 80/tcp is open only on loopback; it listens on 127.0.0.1:80/tcp",
                "binary", "no HTTP response on port 80/tcp",
                "far-wrong", "refuses the HTTPS proxy's connections to port 80/tcp",
                "far-lost", "is not announced on network ingress");
        awaitReported(expected.keySet());
        expected.forEach((service, cause) -> {
            // A probe can report the outage before the mesh has found its cause.
            Await.until(
                    cause,
                    FINDING,
                    () -> manager.skep("status").out().contains(cause),
                    () -> manager.skep("status").out());
            assertThat(manager.skep("why", service).out()).contains(cause);
        });

        // No request follows the repairs.
        docker.docker("exec", container(docker, "far-wrong"), "httpd", "-p", "80")
                .expect();
        worker.docker("exec", container(worker, "wrong"), "httpd", "-p", "80").expect();
        manager.docker("service", "rm", "loopback", "binary", "far-lost").expect();
        awaitReported(Set.of());
    }

    private void awaitReported(Set<String> services) {
        Await.until(
                "findings about exactly " + services,
                FINDING,
                () -> reported().equals(services),
                () -> lab.host(1).skep("status").out());
    }

    private Set<String> reported() {
        Set<String> services = new TreeSet<>();
        for (JsonView finding : status().list("Findings")) {
            if (finding.text("ObjectType").equals("service")) {
                assertThat(services.add(finding.text("Name"))).as("one finding").isTrue();
            }
        }
        return services;
    }

    private JsonView status() {
        try {
            return JsonView.read(
                    lab.host(1).skep("status", "--format=json").out().getBytes(StandardCharsets.UTF_8));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void thePeerIsOnTheIngressNetwork(ProxyLab cluster, LabHost worker, LabHost docker) {
        LabHost manager = cluster.manager();
        create("near", worker, PEER_SCRIPT);
        create("far", docker, PEER_SCRIPT);
        String subnet = manager.docker("network", "inspect", "-f{{(index .IPAM.Config 0).Subnet}}", "ingress")
                .expect()
                .strip();
        assertThat(manager.skep("proxy", "status").expect()).contains("Source:      " + subnet);
        for (LabHost proxy : List.of(manager, worker)) {
            for (String name : List.of("near", "far")) {
                String response =
                        cluster.awaitResponse(proxy.address(), "https://" + name + ".home/cgi-bin/peer", "peer ");
                assertThat(response).startsWith("peer " + subnet.replace("0/24", ""));
            }
        }
    }

    private void internalServicesStayClosedIn(ProxyLab cluster, LabHost worker) {
        LabHost manager = cluster.manager();
        int port = 8081;
        manager.docker("network", "create", "-d", "overlay", "--internal", "inner")
                .expect();
        create("closed", worker, PEER_SCRIPT, "--network=inner");
        create("published", worker, PEER_SCRIPT, "--network=inner", "--publish=" + port + ":80");
        for (LabHost proxy : List.of(manager, worker)) {
            cluster.awaitResponse(proxy.address(), "https://closed.home/cgi-bin/peer", "peer ");
            cluster.awaitResponse(proxy.address(), "https://published.home/cgi-bin/peer", "peer ");
            cluster.awaitResponse(proxy.address(), "http://published.home:" + port + "/cgi-bin/peer", lab.gateway());
        }
        String closed = container(worker, "closed");
        assertThat(worker.docker("exec", closed, "ip", "route").expect()).doesNotContain("default");
        String bridge = worker.docker("network", "inspect", "-f{{(index .IPAM.Config 0).Gateway}}", "docker_gwbridge")
                .expect()
                .strip();
        for (String address : List.of(manager.address(), worker.address(), bridge)) {
            connect(worker, container(worker, "near"), address).expect();
            connect(worker, closed, address).expectFailure();
            connect(worker, container(worker, "published"), address).expectFailure();
        }
        connect(worker, closed, "published").expect();
        assertThat(worker.networkDifferences()).isEmpty();
    }

    private static Shell.Result connect(LabHost host, String container, String address) {
        return host.docker("exec", container, "sh", "-c", "nc -w 2 " + address + " 80 -e true");
    }

    private static String container(LabHost host, String service) {
        return host.docker("ps", "-q", "--filter=label=com.docker.swarm.service.name=" + service)
                .expect()
                .strip();
    }

    private void create(String name, LabHost host, String script, String... flags) {
        List<String> command = new ArrayList<>(List.of(
                "service",
                "create",
                "--detach",
                "--no-resolve-image",
                "--name=" + name,
                "--stop-grace-period=1s",
                "--constraint=node.hostname==" + host.name(),
                "--label=io.skep.proxy.host=" + name + ".home",
                "--label=io.skep.proxy.port=80"));
        command.addAll(List.of(flags));
        command.addAll(List.of("bb:1", "sh", "-c", script));
        lab.host(1).docker(command.toArray(String[]::new)).expect();
    }
}
