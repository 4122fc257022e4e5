package io.skep.e2e.network;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests a node that advertises an interface other than the LAN's, on which a floating address comes and goes. */
class HostInterfacesTest {
    private final Lab lab = new Lab("ifaces");
    private final LabHost host = lab.add(1);

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void lanDnsUsesTheLanInterfaceAndALeaseIsFollowedPastAFloatingAddress() {
        shell("ip link add mesh0 type bridge; ip link add port0 master mesh0 up type veth peer name port1");
        shell("ip link set port1 up; ip link set mesh0 up; ip address add 10.9.0.1/24 dev mesh0");
        host.startWithContainers("--lan-domain", "home", "--lan-interface", "eth0");
        host.docker("swarm", "init", "--advertise-addr", "mesh0").expect();
        // The managers' records have arrived once a service resolves.
        new LabSwarm(lab).createService(host, "web", "--replicas", "0", "--label", "io.skep.name=web");
        Await.untilContains(() -> resolve("web"), "Name:\tweb.home\nAddress: " + host.address());
        assertThat(resolve(host.name()))
                .contains(".home\nAddress: " + host.address())
                .doesNotContain("10.9.0.1");

        shell("ip address add 10.9.0.200/32 dev mesh0; ip address delete 10.9.0.1/24 dev mesh0");
        Await.untilContains(() -> info("{{.Warnings}}"), "no longer has its advertise address 10.9.0.1,");

        shell("ip address add 10.9.0.201/24 dev mesh0 valid_lft 600 preferred_lft 600;"
                + " ip address add 10.9.0.202/24 dev mesh0");
        Await.untilContains(() -> info("{{.Swarm.NodeAddr}}"), "10.9.0.201");
    }

    private void shell(String script) {
        host.exec("sh", "-ec", script).expect();
    }

    private String info(String format) {
        return host.docker("info", "--format", format).out();
    }

    private String resolve(String name) {
        return Shell.run("busybox", "nslookup", "-type=a", name + ".home", host.address())
                .out();
    }
}
