package io.skep.provision.plan;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.provision.plan.ClusterPlan.ClusterStep;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class FloatingAddressPlannerTest {
    private final Path directory;

    FloatingAddressPlannerTest(@TempDir Path directory) {
        this.directory = directory;
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            ''                                           | true  | 192.168.1.11
            node: leader                                 | true  | 192.168.1.11
            node: leader, floatingAddress: 192.168.1.251 | true  | 192.168.1.11
            node: leader, floatingAddress: 192.168.1.250 | false | 192.168.1.250
            """)
    void theContextUsesTheAddressOnceItIsSet(String manager, boolean sets, String endpoint) throws IOException {
        ClusterPlan plan = plan(manager, "192.168.1.250");

        assertThat(plan.problems()).isEmpty();
        assertThat(plan.steps().containsKey(ClusterStep.FLOATING_ADDRESS)).isEqualTo(sets);
        assertThat(plan.contexts())
                .containsEntry("lab", "tcp://" + endpoint + ":2376")
                .containsEntry("lab-oak", "tcp://192.168.1.11:2376");
        assertThat(plan.hosts().getFirst().certificateNames()).contains("192.168.1.250");
        assertThat(plan.hosts().getLast().certificateNames()).doesNotContain("192.168.1.250");
    }

    @ParameterizedTest
    @CsvSource({"192.168.1.12, is in use by elm", "192.168.2.250, is outside the LAN"})
    void rejectsAnAddressBeforeAnyChange(String address, String cause) throws IOException {
        assertThat(plan("", address).problems()).singleElement().asString().contains(address + " " + cause);
    }

    private ClusterPlan plan(String manager, String address) throws IOException {
        return new PlanScenario(directory)
                .host("oak", "role: manager", manager)
                .host("elm", "", "")
                .plan("floating-address: " + address);
    }
}
