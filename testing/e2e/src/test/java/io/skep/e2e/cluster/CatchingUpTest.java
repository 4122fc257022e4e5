package io.skep.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests what a manager reports between a crash of all managers and the end of its log's replay. */
class CatchingUpTest {
    private static final String METRICS = "127.0.0.1:9323";

    private final Lab lab = new Lab("replay");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost first = lab.add(1);
    private final LabHost second = lab.add(2);

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void noEarlierStateIsShownAsCurrent() {
        first.start(EngineKind.SKEP, "--metrics-addr", METRICS);
        second.start(EngineKind.SKEP);
        swarm.init(first);
        swarm.join(second, "manager");
        swarm.createService(first, "web", "--replicas", "0");

        second.kill();
        Await.untilContains(() -> first.skep("status").out(), "Quorum     lost", "Apps       not observed");

        first.kill();
        first.restart();
        Await.untilContains(() -> first.skep("status").out(), "Quorum     lost", "State      catching up");
        assertThat(metrics()).contains("skep_quorum_available 0").doesNotContain("swarm_manager_services_total");

        second.restartWithoutWaiting();
        String status = Await.untilMatches(
                "the manager has caught up", LabSwarm.SOON, this::status, text -> !text.contains("catching up"));
        assertThat(status).contains("/2 ready", "Apps       1 ");
        assertThat(metrics()).contains("swarm_manager_services_total 1");
    }

    private String status() {
        Shell.Result result = first.skep("status");
        if (result.out().contains("catching up")) {
            assertThat(result.status()).isOne();
            assertThat(result.out()).doesNotContain("Nodes  ", "Apps  ");
        }
        return result.out();
    }

    private String metrics() {
        return first.exec("curl", "-fsS", "--noproxy", "*", "http://" + METRICS + "/metrics")
                .expect();
    }
}
