package io.skep.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.simulation.cluster.SimulatedCluster.Result;
import io.skep.simulation.environment.ViolationRecorder;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.LongFunction;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class SeedBatchTest {
    private static final Duration UNLIMITED = Duration.ofDays(1);

    private final ByteArrayOutputStream output = new ByteArrayOutputStream();

    private SeedBatch batch(LongFunction<Result> simulation) {
        return new SeedBatch(simulation, "bin/simulate", 2, new PrintStream(output, true, StandardCharsets.UTF_8));
    }

    private static Result result(boolean fails) {
        return new Result(fails ? new ViolationRecorder().violation("rule", "text") : null, 0, 0, 0, "");
    }

    private List<String> failures() {
        return output.toString(StandardCharsets.UTF_8)
                .lines()
                .filter(line -> line.startsWith("seed "))
                .toList();
    }

    @Test
    void runsEachSeedOnceAndCountsFailures() {
        Queue<Long> seeds = new ConcurrentLinkedQueue<>();
        SeedBatch batch = batch(seed -> {
            seeds.add(seed);
            return result(seed % 100 == 0);
        });

        assertThat(batch.run(7, 250, UNLIMITED, false)).isEqualTo(2);

        assertThat(seeds)
                .containsExactlyInAnyOrderElementsOf(
                        LongStream.range(7, 257).boxed().toList());
        assertThat(failures()).containsExactly("seed 100: BROKEN: rule: text", "seed 200: BROKEN: rule: text");
        assertThat(output.toString(StandardCharsets.UTF_8)).contains("250 seeds, 2 failed");
    }

    @Test
    void stopsAtTheLowestFailingSeedAlthoughALaterOneFailsSooner() {
        CompletableFuture<Void> secondHasFailed = new CompletableFuture<>();
        SeedBatch batch = batch(seed -> {
            if (seed == 1) {
                secondHasFailed.join();
            } else if (seed == 3) {
                secondHasFailed.complete(null);
            }
            return result(true);
        });

        assertThat(batch.run(1, Long.MAX_VALUE, UNLIMITED, true)).isEqualTo(1);

        assertThat(failures()).containsExactly("seed 1: BROKEN: rule: text");
    }
}
