package io.skep.raft;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

/** Runs the simulation for seeds 0 to {@code -Draft.seeds} (60). */
final class RaftSimulationTest {
    @Test
    void safetyRulesHoldUnderFaults() {
        int seeds = Integer.getInteger("raft.seeds", 60);
        for (int seed = 0; seed < seeds; seed++) {
            assertThat(new RaftSimulation(seed, false).run()).startsWith("seed " + seed + ":");
        }
    }

    @Test
    void aStallOfAllManagersKeepsTheLeader() throws Exception {
        for (int seed = 0; seed < 10; seed++) {
            assertThat(new RaftSimulation(seed, false).electionsAfterStall())
                    .as("seed %d", seed)
                    .isZero();
        }
    }

    @Test
    void onlySlowHostsMayPauseWithoutAnElection() throws Exception {
        for (int seed = 0; seed < 10; seed++) {
            assertThat(new RaftSimulation(seed, false).electionsAfterCollections(Duration.ofSeconds(10)))
                    .as("seed %d", seed)
                    .isZero();
            assertThat(new RaftSimulation(seed, false).electionsAfterCollections(Duration.ofSeconds(1)))
                    .as("seed %d", seed)
                    .isEqualTo(2);
        }
    }

    @Test
    void electsLeaderAfterUnsyncedRemovalIsLost() throws Exception {
        for (int seed = 0; seed < 10; seed++) {
            new RaftSimulation(seed, false).loseRemoval();
        }
    }
}
