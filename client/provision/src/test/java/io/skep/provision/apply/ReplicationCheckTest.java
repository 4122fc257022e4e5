package io.skep.provision.apply;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.provision.host.ReplicationFacts;
import io.skep.provision.host.ReplicationFacts.Drawback;
import io.skep.provision.plan.ClusterPlan;
import io.skep.provision.plan.PlanScenario;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class ReplicationCheckTest {
    private final ReplicationCheck unsuitable =
            new ReplicationCheck(_ -> new ReplicationFacts(List.of(Drawback.NO_TOOLS, Drawback.SD_CARD), false));
    private final ReplicationCheck failing = new ReplicationCheck(_ -> {
        throw new IOException("connection lost");
    });

    @TempDir
    Path directory;

    @Test
    void examinesNoInstalledHostWithoutAReplicatedVolume() throws IOException {
        assertThat(failing.extend(plan("node: worker"), false).warnings()).isEmpty();
    }

    @Test
    void mentionsANewHostButNotWhatItWillGet() throws IOException {
        assertThat(unsuitable.extend(plan(""), false).warnings())
                .containsExactly("elm: replicated volumes are slow on the SD card that holds the data directory;"
                        + " if you want to use them, set data-root to a directory on an SSD");
    }

    @Test
    void namesAllSkepHostsOfADrawbackInOneWarning() throws IOException {
        ClusterPlan plan = unsuitable.extend(plan("node: worker, replicationPackages: [drbd-utils]"), true);

        assertThat(plan.warnings())
                .satisfiesExactly(
                        tools -> assertThat(tools).startsWith("oak: replicated volumes need drbd-utils"),
                        card -> assertThat(card).startsWith("oak, elm: replicated volumes are slow on the SD card"));
        assertThat(plan.problems()).isEmpty();
    }

    @Test
    void aFailedCheckIsOnlyAWarning() throws IOException {
        ClusterPlan plan = failing.extend(plan(""), false);

        assertThat(plan.warnings()).containsExactly("elm: failed to check it for replicated volumes: connection lost");
        assertThat(plan.problems()).isEmpty();
    }

    private ClusterPlan plan(String elm) throws IOException {
        return new PlanScenario(directory)
                .host("oak", "role: manager", "node: leader")
                .host("elm", "", elm)
                .host("box", "engine: docker", "node: worker")
                .plan("");
    }
}
