package io.skep.e2e.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.dashboard.PasskeyLogin;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.SharedHosts;
import java.io.IOException;
import java.time.Duration;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** The path from two labels to an HTTPS name, on a manager and a worker. {@link ProxyFaultsTest} has the rest. */
@Order(SharedHosts.ORDER)
class HttpsProxyTest {
    @RegisterExtension
    private final SharedHosts shared = new SharedHosts();

    @Test
    void servesServicesByName() throws Exception {
        ProxyLab cluster = new ProxyLab(shared.manager());
        LabHost manager = cluster.manager();
        cluster.createCheckedApp("photos", "photos.home", "--constraint=node.role==manager");
        LabHost worker = shared.lab().host(2);
        cluster.swarm().join(worker, "worker");

        for (LabHost host : shared.lab().hosts()) {
            assertThat(cluster.awaitResponse(
                            host.address(),
                            "https://photos.home",
                            "app: photos",
                            "-i",
                            "-HX-Forwarded-For: forged",
                            "-HX_Forwarded_For: forged",
                            "-HX-Real-IP: forged",
                            "-HForwarded: for=forged",
                            "-HX-Forwarded-Proto: forged"))
                    .startsWith("HTTP/2 200")
                    .contains("x-forwarded-for: " + shared.lab().gateway() + "\n", "x-forwarded-proto: https\n")
                    .doesNotContain("forged");
        }
        assertThat(cluster.curl(worker.address(), "http://photos.home/a?b", "-w%{redirect_url}")
                        .expect())
                .isEqualTo("https://photos.home/a?b");
        try (ProxyConnection events = new ProxyConnection(cluster, worker.address(), "photos.home")) {
            assertThat(events.firstEvent()).contains("data: first");
        }
        changesLoseNothing(cluster, worker);
        try (AcmeLab acme = new AcmeLab(shared.lab(), worker.address(), Duration.ofDays(90))) {
            acme.enable(manager);
            cluster.createApp("shop", "shop.example.test", "--replicas=0");
            acme.awaitTrusted(cluster, manager, "shop.example.test");
            acme.awaitTrusted(cluster, worker, "shop.example.test");
            assertThat(acme.certificates()).isOne();
        }
        PasskeyLogin.check(cluster, worker.address(), "photos.home");

        manager.skep("proxy", "down").expect();
        for (LabHost host : shared.lab().hosts()) {
            assertThat(ProxyLab.haproxyPids(host)).as(host.name()).isEmpty();
        }
    }

    private static void changesLoseNothing(ProxyLab cluster, LabHost worker) throws IOException {
        String address = worker.address();
        try (HttpsLoad load = new HttpsLoad(cluster, "photos.home", address)) {
            cluster.rollOut("photos", "--force", "--update-order=start-first");
            try (ProxyConnection webSocket =
                    new ProxyConnection(cluster, address, "photos.home").upgradeToWebSocket()) {
                worker.stop();
                worker.restart();
                cluster.createApp("down", "down.home", "--replicas=0");
                cluster.awaitResponse(address, "https://down.home", "503 Service Unavailable: the service is down");
                webSocket.assertEchoes();
            }
            assertThat(load.takeFailures()).isEmpty();
        }
    }
}
