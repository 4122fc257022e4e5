package io.skep.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests a host on which other programs have Skep's ports, and whose data directory cannot hold overlays. */
class HostObstaclesTest {
    private final Lab lab = new Lab("obst");
    private final LabHost host = lab.add(1);

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void eachObstacleIsACondition() {
        String data = host.directory() + "/data";
        shell("mkdir /run/layers; cd /run/layers; mkdir lower upper work; mkdir -p " + data + "/containerd;"
                + " mount -t overlay -o lowerdir=lower,upperdir=upper,workdir=work overlay " + data + "/containerd");
        shell(
                "dnsmasq --conf-file=/dev/null --no-resolv --pid-file=/run/dnsmasq.pid; busybox httpd -p 5000 -h /run/layers");
        host.startWithContainers("--lan-domain", "home");
        new LabSwarm(lab).init(host);

        Shell.Result registry = host.skep("registry", "up");

        String registryPort = "localhost:5000 for the registry: the port is in use by busybox";
        String dnsPort = "the LAN DNS cannot listen on " + host.address() + ": port 53/udp is in use by dnsmasq";
        String overlays = "cannot hold overlay mounts";
        assertThat(registry.err()).contains(registryPort);
        Await.untilContains(this::status, registryPort, dnsPort, overlays, "Nodes      0/1 ready");
        assertThat(host.exec(System.getProperty("skep.home") + "/bin/skep", "doctor", "--data-root", data)
                        .out())
                .containsPattern("FAIL +overlay.*" + overlays);

        shell("kill $(cat /run/dnsmasq.pid)");
        host.skep("registry", "up", "--port", "5001").expect();
        Await.untilMatches("the ports are free", LabSwarm.SOON, this::status, text -> !text.contains("is in use"));
    }

    private void shell(String script) {
        host.exec("sh", "-ec", script).expect();
    }

    private String status() {
        return host.skep("status").out();
    }
}
