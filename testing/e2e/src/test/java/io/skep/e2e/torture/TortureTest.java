package io.skep.e2e.torture;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Lab;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

/** Runs {@link Torture} for one minute with a fixed seed. {@code bin/trial torture} runs longer, with a fresh one. */
@Isolated("its recovery deadlines need CPU time")
class TortureTest {
    @Test
    void historyIsLinearizableUnderFaults() {
        long seed = 1;
        Path directory = Path.of(System.getProperty("skep.home"), "target/torture/" + seed);
        try (Lab lab = new Lab("tortu")) {
            assertThat(new Torture(lab, Duration.ofSeconds(60), seed, directory).run())
                    .as("findings of seed %d", seed)
                    .isEmpty();
        }
    }
}
