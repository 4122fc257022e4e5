package io.skep.e2e.network;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests the LAN DNS of a node whose lease names the floating address, with dnsmasq on two other hosts. */
class LanDnsUpstreamTest {
    private final Lab lab = new Lab("landns");
    private final LabHost node = lab.add(1);
    private final LabHost resolver = lab.add(2);
    private final LabHost router = lab.add(3);
    private final String floating = lab.net() + ".200";

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void outsideNamesResolveWhileAnyServerLeadsOutOfTheCluster() {
        startDnsmasq(resolver, "--address=/example.org/192.0.2.2");
        startDnsmasq(router, "--address=/example.org/192.0.2.3");
        node.exec("ip", "route", "add", "default", "via", router.address()).expect();
        lease(resolver.address());
        node.startWithContainers("--lan-domain", "home");
        node.docker("swarm", "init", "--advertise-addr", node.address()).expect();
        node.skep("address", "set", floating).expect();
        Await.untilPrints(this::resolve, "192.0.2.2");

        lease(floating);
        assertThat(resolve().out()).contains("192.0.2.2");
        node.stop();
        node.restart();
        Await.untilPrints(this::resolve, "192.0.2.2");

        stopDnsmasq(resolver);
        assertThat(resolve().out()).as("the gateway's answer").contains("192.0.2.3");

        stopDnsmasq(router);
        startDnsmasq(router, "--server=" + floating);
        Await.untilContains(
                () -> node.skep("status").out(),
                "CRITICAL  node " + node.name() + ": the LAN DNS cannot resolve outside names: " + floating
                        + " leads back to this cluster, " + resolver.address() + " does not answer, "
                        + router.address() + " leads back to this cluster");

        startDnsmasq(resolver, "--address=/example.org/192.0.2.2");
        Await.untilPrints(this::resolve, "192.0.2.2");
        Await.untilPrints(() -> node.skep("status"), "Nothing needs attention");
    }

    private void lease(String server) {
        node.exec("sh", "-c", "echo nameserver " + server + " >/etc/resolv.conf")
                .expect();
    }

    private Shell.Result resolve() {
        return Shell.run("busybox", "nslookup", "-type=a", "www.example.org", floating);
    }

    private static void startDnsmasq(LabHost host, String option) {
        host.exec("dnsmasq", "--conf-file=/dev/null", "--no-resolv", "--pid-file=/run/dnsmasq.pid", option)
                .expect();
    }

    private static void stopDnsmasq(LabHost host) {
        host.exec("sh", "-c", "kill $(cat /run/dnsmasq.pid)").expect();
        Await.untilEquals(
                "the sockets of dnsmasq",
                LabSwarm.SOON,
                "",
                () -> host.exec("ss", "-Hltun").expect());
    }
}
