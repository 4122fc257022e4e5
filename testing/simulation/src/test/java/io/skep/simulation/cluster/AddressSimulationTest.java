package io.skep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.simulation.environment.ViolationRecorder;
import java.util.Random;
import org.junit.jupiter.api.Test;

class AddressSimulationTest {
    @Test
    void theElectionKeepsItsInvariants() {
        for (int seed = 0; seed < 2000; seed++) {
            ViolationRecorder verdict = new ViolationRecorder();
            new AddressSimulation(verdict, new Random(seed * 1_000_003L)).run();
            assertThat(verdict.first()).as("seed %d", seed).isNull();
        }
    }
}
