package io.skep.e2e.unattended;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabTlsRegistry;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.proxy.ProxyLab;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/** Tries each way into a stack during its safe update, on two nodes and across restarts of a daemon. */
@EnabledIfSystemProperty(
        named = "skep.unattended.faults",
        matches = "true",
        disabledReason = "bin/test --long unattended-faults runs it")
class IsolationFaultsTest {
    /** In version 2, the service gate becomes healthy only when the test lets it. */
    private static final String STACK = """
            services:
              web:
                image: IMAGE
                command: sh -c 'echo version NUMBER >/www/index.html; exec httpd -f -h /www'
                stop_signal: SIGKILL
                volumes: ["data:/data"]
                networks: [shared]
                ports: ["8080:80", {target: 80, published: 8081, mode: host}]
                healthcheck: {test: wget -qO- 127.0.0.1, interval: 1s, retries: 300}
                deploy:
                  labels: {io.skep.proxy.host: shop.home, io.skep.proxy.port: "80"}
                  placement: {constraints: [node.role==worker]}
              gate:
                image: IMAGE
                stop_signal: SIGKILL
                networks: [shared]
                healthcheck: {test: test NUMBER = 1 -o -e /tmp/open, interval: 1s, retries: 300}
                deploy:
                  placement: {constraints: [node.role==manager]}
            networks:
              shared: {external: true}
            volumes:
              data:
                labels: {io.skep.volume: pinned}
            """;

    private final Lab lab = new Lab("isol");

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void onlyTheStackReachesItsNewVersion() throws Exception {
        ProxyLab cluster = new ProxyLab(lab, 1);
        cluster.swarm().join(cluster.start(2), "worker");
        try (LabTlsRegistry registry = new LabTlsRegistry(lab)) {
            registry.push(lab.image("shop:1", List.of()), "shop:1");
            for (LabHost host : lab.hosts()) {
                registry.trustOn(host);
            }
            update(cluster, STACK.replace("IMAGE", registry.address() + "/shop:1"));
        }
    }

    private void update(ProxyLab cluster, String template) throws IOException {
        LabHost manager = cluster.manager();
        LabHost worker = lab.host(2);
        manager.docker("swarm", "update", "--dispatcher-heartbeat=60s").expect();
        manager.docker("network", "create", "-doverlay", "--attachable", "--ipv6", "--subnet=fd00:5::/64", "shared")
                .expect();
        manager.docker("run", "-d", "--name=outsider", "--network=shared", "bb:1")
                .expect();
        deploy(stack(template, 1)).expect();
        cluster.awaitResponse(manager.address(), "https://shop.home", "version 1");

        Path next = stack(template, 2);
        CompletableFuture<Shell.Result> update = inBackground(() -> deploy(next));
        Await.untilPrints(() -> fetch(container(manager, "gate"), "shop_web"), "version 2");
        String gate = container(manager, "gate");
        String web = container(worker, "web");
        String ipv6 = worker.docker("inspect", "-f[{{.NetworkSettings.Networks.shared.GlobalIPv6Address}}]", web)
                .expect();
        String ipv4 = worker.docker("inspect", "-f{{.NetworkSettings.Networks.shared.IPAddress}}", web)
                .expect();
        Map<String, Supplier<Shell.Result>> ways = new LinkedHashMap<>();
        ways.put("routing mesh", () -> cluster.curl(manager.address(), "http://shop.home:8080", "-m1"));
        ways.put("host-mode port", () -> cluster.curl(worker.address(), "http://shop.home:8081", "-m1"));
        ways.put("proxy", () -> cluster.curl(worker.address(), "https://shop.home", "-m1"));
        ways.put("virtual IP", () -> fetch("outsider", "shop_web"));
        ways.put("task address", () -> fetch("outsider", ipv4));
        ways.put("IPv6 task address", () -> fetch("outsider", ipv6));
        CompletableFuture<Shell.Result> page = inBackground(() -> cluster.curl(manager.address(), "https://shop.home"));
        ways.forEach((way, request) -> assertThat(request.get().out()).as(way).isEmpty());

        worker.kill();
        worker.restart();
        Await.untilPrints(() -> fetch(gate, ipv6), "version 2");
        assertThat(worker.networkDifferences()).isEmpty();
        ways.forEach((way, request) -> assertThat(request.get().out()).as(way).isEmpty());
        assertThat(page.join().expect()).contains("Down for maintenance");

        // The worker misses the end of the update.
        worker.kill();
        manager.docker("exec", gate, "touch", "/tmp/open").expect();
        update.join().expect();
        worker.restart();
        ways.values().forEach(request -> Await.untilPrints(request, "version 2"));
        assertThat(container(worker, "web")).isEqualTo(web);
    }

    private Path stack(String template, int version) throws IOException {
        return Files.writeString(
                lab.state().resolve("shop.yaml"), template.replace("NUMBER", Integer.toString(version)));
    }

    private Shell.Result deploy(Path file) {
        return lab.host(1).skep("stack", "deploy", "--safe", "-c", file.toString(), "shop");
    }

    private static CompletableFuture<Shell.Result> inBackground(Supplier<Shell.Result> command) {
        return CompletableFuture.supplyAsync(command, Thread::startVirtualThread);
    }

    private static String container(LabHost host, String service) {
        return host.docker("ps", "-q", "--filter=name=shop_" + service).expect();
    }

    private Shell.Result fetch(String container, String address) {
        return lab.host(1).docker("exec", container, "timeout", "1", "wget", "-qO-", "http://" + address);
    }
}
