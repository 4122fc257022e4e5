package io.skep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.simulation.environment.ViolationRecorder;
import java.util.Random;
import org.junit.jupiter.api.Test;

class NotificationSimulationTest {
    @Test
    void notificationsKeepTheirInvariants() {
        for (int seed = 0; seed < 100; seed++) {
            ViolationRecorder verdict = new ViolationRecorder();
            new NotificationSimulation(verdict, new Random(seed * 1_000_003L)).run();
            assertThat(verdict.first()).as("seed %d", seed).isNull();
        }
    }
}
