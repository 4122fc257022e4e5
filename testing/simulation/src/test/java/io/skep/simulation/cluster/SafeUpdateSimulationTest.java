package io.skep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.simulation.environment.ViolationRecorder;
import io.skep.wire.StackUpdate.Phase;
import java.util.EnumSet;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;

class SafeUpdateSimulationTest {
    @Test
    void updatesKeepTheirInvariants() {
        Set<Phase> outcomes = EnumSet.noneOf(Phase.class);
        for (int seed = 0; seed < 100; seed++) {
            ViolationRecorder verdict = new ViolationRecorder();
            outcomes.addAll(new SafeUpdateSimulation(verdict, new Random(seed * 1_000_003L)).run());
            assertThat(verdict.first()).as("seed %d", seed).isNull();
        }
        assertThat(outcomes)
                .contains(Phase.SUCCEEDED, Phase.ROLLED_BACK, Phase.ABORTED, Phase.SUPERSEDED)
                .doesNotContain(Phase.ABANDONED);
    }
}
