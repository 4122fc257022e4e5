package io.skep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.simulation.environment.ViolationRecorder;
import java.util.Random;
import org.junit.jupiter.api.Test;

class FollowSimulationTest {
    @Test
    void followedStacksKeepTheirInvariants() {
        for (int seed = 0; seed < 300; seed++) {
            ViolationRecorder verdict = new ViolationRecorder();
            new FollowSimulation(verdict, new Random(seed * 1_000_003L)).run();
            assertThat(verdict.first()).as("seed %d", seed).isNull();
        }
    }
}
