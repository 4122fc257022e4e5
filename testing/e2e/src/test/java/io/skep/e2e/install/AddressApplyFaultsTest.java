package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.DebianHost;
import io.skep.e2e.lab.DebianLab;
import io.skep.e2e.lab.ProvisionedLab;
import java.io.IOException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/** Tests {@code floating-address} in {@code cluster.yaml}, and the API on that address. */
@Tag("privileged")
@EnabledIfSystemProperty(
        named = "skep.address.faults",
        matches = "true",
        disabledReason = "bin/test --long address-faults runs it")
final class AddressApplyFaultsTest {
    @Test
    void theContextMovesToTheAddressOnlyOnceItWorks() throws IOException {
        try (DebianLab lab = new DebianLab("floata")) {
            DebianHost host = lab.addBare(1).getFirst();
            ProvisionedLab cluster = new ProvisionedLab(lab);
            String entry = "address: " + host.name() + ", role: manager";
            String packages = "--package " + DebianLab.packages();

            cluster.write("floating-address: " + lab.network().gateway(), entry);
            assertThat(cluster.apply(1, packages)).contains("is in use by the device");
            assertThat(host.shell("command -v skepd").out()).isEmpty();

            String address = lab.net() + ".200";
            cluster.write("floating-address: " + address, entry);
            host.shell("nft 'add table ip outside; add chain ip outside input { type filter hook input priority 0; };"
                            + " add rule ip outside input ip daddr " + address + " reject'")
                    .expect();
            assertThat(cluster.apply(0, packages)).contains("uses the floating address only once");
            assertThat(cluster.docker("context inspect home")).doesNotContain(address + ":");

            host.shell("nft delete table ip outside").expect();
            cluster.apply(0, packages);
            assertThat(cluster.docker("context inspect home")).contains("tcp://" + address + ":2376");
            assertThat(cluster.nodes()).containsExactly(host.name() + " Ready manager");
            assertThat(cluster.run(0, "skep cluster plan " + packages)).containsIgnoringCase("no changes");

            // The response still arrives through the address.
            cluster.run(0, "skep --context home address unset");
        }
    }
}
