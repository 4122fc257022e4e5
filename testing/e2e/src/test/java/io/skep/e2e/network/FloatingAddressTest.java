package io.skep.e2e.network;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * Tests the floating address from its first holder to its removal. {@link FloatingAddressFaultsTest} adds the faults.
 */
class FloatingAddressTest {
    private final Lab lab = new Lab("float");

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void theAddressServesPortsAndNamesAndMovesBetweenManagers() {
        FloatingAddressLab cluster = new FloatingAddressLab(lab, 2);
        LabHost first = lab.host(1);
        LabHost second = lab.host(2);
        String address = cluster.address();
        Map.of(
                        "192.0.2.9",
                        "outside the LAN: interface eth0 has " + lab.net() + ".0/24",
                        lab.net() + ".255",
                        "network or broadcast address",
                        lab.gateway(),
                        "in use by the device with MAC address",
                        second.address(),
                        "in use by node " + second.name())
                .forEach((rejected, cause) -> assertThat(
                                first.skep("address", "set", rejected).expectFailure())
                        .contains(cause));

        setAvailability(second, "drain");
        assertThat(second.skep("address", "set", address).expect()).contains("is held by " + first.name());
        cluster.awaitHolder(List.of(first));
        Await.untilPrints(() -> resolve(first, address), ".home\nAddress: " + first.address());
        assertThat(resolve(first, first.address()).out()).doesNotContain(address);

        setAvailability(first, "drain");
        Await.untilPrints(() -> second.skep("status"), "no manager can hold floating address " + address);
        assertThat(cluster.holds(first)).isFalse();
        setAvailability(second, "active");
        cluster.awaitHolder(List.of(second));
        setAvailability(first, "active");
        cluster.awaitSettled(first);
        new LabSwarm(lab).awaitRunning(first, "web", 2);

        // The remaining manager has no quorum.
        second.stop();
        assertThat(cluster.holds(second)).isFalse();
        cluster.awaitHolder(List.of(first));

        second.restart();

        cluster.awaitSettled(first);

        String other = lab.net() + ".201";
        assertThat(first.skep("address", "set", other).expect()).contains(other + " is held by ");
        assertThat(addresses()).contains(other + "/").doesNotContain(address + "/");
        assertThat(first.skep("net", "rotate-keys"))
                .extracting(Shell.Result::status, Shell.Result::err)
                .containsExactly(0, "");
        assertThat(first.skep("address", "unset").expect()).contains("no floating address");
        assertThat(addresses()).doesNotContain(other + "/");
    }

    private String addresses() {
        return lab.hosts().stream()
                .map(host -> host.exec("ip", "-4", "address").expect())
                .collect(Collectors.joining());
    }

    /** Retries, because a node's own report can make the update out of sequence. */
    private static void setAvailability(LabHost host, String availability) {
        Await.untilPrints(
                () -> host.docker("node", "update", "--availability", availability, host.name()), host.name());
    }

    private static Shell.Result resolve(LabHost host, String server) {
        return Shell.run("busybox", "nslookup", "-type=a", host.name() + ".home", server);
    }
}
