package io.skep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.simulation.environment.Trace;
import io.skep.simulation.environment.ViolationRecorder;
import io.skep.simulation.environment.VirtualTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class StackDataSimulationTest {
    @Test
    void keepsItsInvariantsAndReachesItsSituations() {
        List<String> lines = new ArrayList<>();
        for (int seed = 0; seed < 12; seed++) {
            ViolationRecorder verdict = new ViolationRecorder();
            new StackDataSimulation(verdict, new Trace(new VirtualTime(), lines::add), new Random(seed * 1_000_003L))
                    .run();
            assertThat(verdict.first()).as("seed %d", seed).isNull();
        }
        assertThat(List.of("ORPHANED", "FINAL_COPY", "the safe update of", "the move of", "- node"))
                .allMatch(situation -> lines.stream().anyMatch(line -> line.contains(situation)));
    }
}
