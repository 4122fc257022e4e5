package io.skep.e2e.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.json.JsonView;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Outages that no client notices, on two nodes. They begin together, so that their times overlap. */
class ProbesTest {
    private static final Duration FINDING = Duration.ofMinutes(3);
    private static final List<String> MOODY = List.of("/app/moody.mjs");
    private static final Map<String, String> SIGNALS = Map.of("guarded", "HUP", "host", "QUIT", "published", "USR2");

    private final Lab lab = new Lab("probes");

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void findsOutagesWithoutClients() {
        ProxyLab cluster = new ProxyLab(lab, 1);
        LabHost manager = cluster.manager();
        String here = "--constraint=node.role==manager";
        manager.skep("proxy", "up", "--request-log").expect();
        manager.skep("dashboard", "up", "skep.home").expect();
        block(manager);
        cluster.createScript(
                MOODY,
                "guarded",
                "guarded.home",
                here,
                "--label=io.skep.proxy.login=all",
                "--label=io.skep.probe=/health");
        cluster.createScript(MOODY, "host", "host.home", here, "--network=host");
        cluster.createScript(
                MOODY, "published", "published.home", here, "--publish=8080:3000", "--label=io.skep.probe=8080/up");
        cluster.createScript(MOODY, "quiet", "quiet.home", here, "--label=io.skep.probe=off");
        cluster.createApp("grpc", "grpc.home", here, "--label=io.skep.proxy.port=50051");
        manager.skep("proxy", "route", "add", "nas.home", "http://" + manager.address() + ":3000")
                .expect();
        LabHost worker = cluster.start(2);
        awaitFindings("warning proxy_unreachable " + manager.name());
        unblock(manager);

        cluster.swarm().join(worker, "worker");
        Await.untilPrints(() -> manager.skep("logs", "guarded"), "/health Skep-Probe");
        Await.untilPrints(() -> manager.skep("logs", "published"), "/up Skep-Probe");
        awaitFindings();
        SIGNALS.forEach(this::signal);
        awaitFindings(
                "critical service_unreachable guarded",
                "critical service_unreachable host",
                "critical service_unreachable published",
                "critical proxy_device_unreachable nas.home");
        assertThat(manager.skep("why", "https://guarded.home/page").expect())
                .contains("does not respond", worker.name());
        assertThat(manager.skep("why", "host.home").expect()).contains("but requests fail", "refuses");
        assertThat(manager.skep("why", "published").expect()).contains("port 3000 responds with 500");
        assertThat(manager.skep("why", "nas.home").expect()).contains("refuses connections");

        SIGNALS.keySet().forEach(service -> signal(service, "INT"));
        block(worker);
        awaitFindings("warning proxy_unreachable " + worker.name());
        assertThat(manager.skep("why", "quiet.home").expect()).contains("ufw allow 443/tcp");
        unblock(worker);
        awaitFindings();

        assertThat(manager.skep("logs", "quiet").expect()).doesNotContain("Skep-Probe");
        cluster.curl(manager.address(), "https://quiet.home/client").expect();
        assertThat(Await.untilPrints(() -> manager.skep("logs", "--proxy"), "/client")
                        .lines())
                .hasSize(1);
    }

    @Test
    void aDeniedProbeIsNotRepeatedAndAMissingStartPageIsANotice() {
        ProxyLab cluster = new ProxyLab(lab, 1);
        LabHost manager = cluster.manager();
        manager.skep("proxy", "up").expect();
        cluster.createScript(MOODY, "locked", "locked.home", "--env=STATUS=401");
        cluster.createScript(MOODY, "hooks", "hooks.home", "--env=STATUS=500");
        awaitNotice();
        assertThat(findings()).isEmpty();
        assertThat(manager.skep("logs", "locked").expect().lines())
                .satisfiesExactly(
                        line -> assertThat(line).endsWith("GET / Skep-Probe"),
                        line -> assertThat(line).endsWith("OPTIONS / Skep-Probe"));
        assertThat(manager.exec(
                                "cat",
                                manager.directory().resolve("data/probes").toString())
                        .expect())
                .as("through the routing mesh")
                .startsWith("401\tHALF_CLOSE\t");

        manager.docker("service", "update", "--detach", "--no-resolve-image", "--env-add=STATUS=200", "locked")
                .expect();
        Await.until(
                "a request to the new task",
                FINDING,
                () -> manager.skep("logs", "locked")
                                .expect()
                                .lines()
                                .filter(line -> line.contains("GET /"))
                                .count()
                        > 1,
                () -> manager.skep("logs", "locked").out());
    }

    private void awaitNotice() {
        Await.until(
                "the notice",
                FINDING,
                () -> lab.host(1).skep("status", "--format=json").out().contains("probe_never_passed"),
                () -> lab.host(1).skep("status").out());
        lab.host(1).skep("status").expect();
    }

    private static void block(LabHost host) {
        host.exec(
                        "nft",
                        "table inet wall { chain input { type filter hook input priority 0; iif lo accept; tcp dport { 80, 443 } drop; }; }")
                .expect();
    }

    private static void unblock(LabHost host) {
        host.exec("nft", "delete table inet wall").expect();
    }

    private void signal(String service, String signal) {
        String container = lab.host(1)
                .docker("ps", "-q", "--filter=label=com.docker.swarm.service.name=" + service)
                .expect()
                .strip();
        lab.host(1)
                .docker("exec", container, "/bin/busybox", "kill", "-" + signal, "1")
                .expect();
    }

    private void awaitFindings(String... expected) {
        Await.until(
                "exactly the findings " + List.of(expected),
                FINDING,
                () -> findings().equals(Set.of(expected)),
                () -> findings() + "\n" + lab.host(1).skep("status").out());
    }

    private Set<String> findings() {
        try {
            return JsonView.read(
                            lab.host(1).skep("status", "--format=json").out().getBytes(StandardCharsets.UTF_8))
                    .list("Findings")
                    .stream()
                    .filter(each -> Set.of("service", "proxy").contains(each.text("Kind")))
                    .map(each -> each.text("Severity") + " " + each.text("Code") + " " + each.text("Name"))
                    .collect(Collectors.toSet());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
