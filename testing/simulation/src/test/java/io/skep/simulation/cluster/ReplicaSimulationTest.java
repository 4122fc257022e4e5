package io.skep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.simulation.environment.ViolationRecorder;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import org.junit.jupiter.api.Test;

class ReplicaSimulationTest {
    private static final int SEEDS = Integer.getInteger("skep.replica.seeds", 60);

    private final List<String> lines = new ArrayList<>();

    private String run(int seed) {
        ViolationRecorder verdict = new ViolationRecorder();
        new ReplicaSimulation(verdict, lines::add, new Random(seed * 1_000_003L)).run();
        return Objects.toString(verdict.first(), "");
    }

    @Test
    void losesNoWriteAndReachesItsSituations() {
        for (int seed = 0; seed < SEEDS; seed++) {
            String violation = run(seed);
            assertThat(violation)
                    .as(
                            "seed %d, after\n%s",
                            seed, String.join("\n", lines.subList(Math.max(0, lines.size() - 30), lines.size())))
                    .isEmpty();
        }
        assertThat(List.of(
                        "PROMOTING on a -> ALONE on b.*",
                        "PROMOTING on (.) -> IN_SYNC on \\1.*",
                        "IN_SYNC on b -> IN_SYNC on c.*",
                        ".*manual",
                        ".*outdated"))
                .allMatch(situation -> lines.stream().anyMatch(line -> line.matches(situation)));
    }
}
