package io.skep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.simulation.environment.ViolationRecorder;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.Phase;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class SafeUpdateSimulationTest {
    @Test
    void updatesKeepTheirInvariants() {
        List<StackUpdate> updates = new ArrayList<>();
        for (int seed = 0; seed < Integer.getInteger("skep.seeds", 100); seed++) {
            ViolationRecorder verdict = new ViolationRecorder();
            updates.addAll(new SafeUpdateSimulation(verdict, new Random(seed * 1_000_003L)).run());
            assertThat(verdict.first()).as("seed %d", seed).isNull();
        }
        assertThat(updates)
                .map(StackUpdate::getPhase)
                .contains(Phase.SUCCEEDED, Phase.ROLLED_BACK, Phase.ABORTED, Phase.SUPERSEDED)
                .doesNotContain(Phase.ABANDONED);
        assertThat(updates)
                .filteredOn(update -> update.getPhase() == Phase.SUCCEEDED)
                .map(update ->
                        (update.getProtectsData() ? "safe" : update.getRequest().getPlain() ? "plain" : "rolling")
                                + (update.hasReturnsTo() ? " rollback" : ""))
                .contains("safe", "plain", "rolling", "safe rollback", "plain rollback");
        assertThat(updates)
                .filteredOn(update -> update.getKeptReason().contains("may have changed data"))
                .map(update -> update.getRequest().getPlain())
                .containsOnly(true);
        assertThat(updates)
                .anyMatch(update -> update.getPhase() == Phase.ROLLED_BACK
                        && !update.getRequest().getPlain()
                        && !update.getProtectsData());
        assertThat(updates).anyMatch(update -> update.getError().contains("does not listen"));
    }
}
