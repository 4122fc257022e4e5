package io.skep.provision.apply;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.provision.plan.HostPlan;
import io.skep.provision.plan.PlanScenario;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The order and the quorum check of restarts. A row lists the roles of the nodes n1, n2 and so on. */
final class RollingRestartTest {
    private final Path directory;

    RollingRestartTest(@TempDir Path directory) {
        this.directory = directory;
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            leader                             | n1
            worker leader worker               | n2 n1 n3
            leader follower follower           | n2 n3 n1
            worker leader follower unreachable | n4 n3 n2 n1
            removed leader worker              | n2 n3
            """)
    void restartsTheLeaderAfterTheOtherManagersAndBeforeTheWorkers(String roles, String expected) throws IOException {
        PlanScenario cluster = cluster(roles);
        assertThat(cluster.plan("").hosts()).noneMatch(RollingRestart::needsRestart);
        List<HostPlan> left =
                new ArrayList<>(cluster.plan("daemon: {debug: true}").hosts());
        left.removeIf(host -> !RollingRestart.needsRestart(host));

        List<String> order = new ArrayList<>();
        while (!left.isEmpty()) {
            HostPlan next = RollingRestart.next(left, cluster.nodes());
            left.remove(next);
            order.add(next.host().name());
        }

        assertThat(String.join(" ", order)).isEqualTo(expected);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            leader                                   | ``
            leader follower                          | ``
            leader follower follower                 | ``
            leader follower unreachable              | n3
            unreachable leader follower              | ``
            worker leader follower unreachable       | ``
            follower leader follower unreachable     | n4
            follower leader follower follower unreachable | ``
            follower leader follower unreachable unreachable | n4, n5
            """)
    void delaysTheFirstNodeIfTheQuorumNeedsIt(String roles, String awaited) throws IOException {
        PlanScenario cluster = cluster(roles);

        assertThat(RestartChecks.quorumProblem(
                        cluster.plan("").hosts().getFirst().facts().nodeId(), cluster.nodes()))
                .isEqualTo(
                        awaited.isEmpty()
                                ? ""
                                : "a restart would break the quorum, because these managers are unreachable: "
                                        + awaited);
    }

    private PlanScenario cluster(String roles) throws IOException {
        PlanScenario scenario = new PlanScenario(directory);
        int number = 1;
        for (String role : roles.split(" ", -1)) {
            scenario.host("n" + number++, role.matches("worker|removed") ? "" : "role: manager", "node: " + role);
        }
        return scenario;
    }
}
