package io.skep.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.simulation.cluster.SimulatedCluster;
import io.skep.simulation.cluster.SimulatedCluster.Result;
import io.skep.simulation.workload.Plan;
import java.io.IOException;
import java.net.URISyntaxException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs the regression plans and a fixed range of seeds. {@code bin/test --long} runs fresh seeds. */
class SimulationTest {
    /** Several of each kind of run; the kind follows from the seed modulo 8. */
    private static final int SEEDS = 48;

    /** Two of each kind, for {@code bin/test}. */
    private static final int FIRST_SEEDS = 16;

    static Stream<Path> plans() throws IOException, URISyntaxException {
        Path directory = Path.of(Objects.requireNonNull(SimulationTest.class.getResource("/plans"))
                .toURI());
        try (Stream<Path> files = Files.list(directory)) {
            return files.sorted().toList().stream();
        }
    }

    @ParameterizedTest
    @MethodSource("plans")
    void regressionPlanPasses(Path plan) throws IOException {
        Result result = SimulatedCluster.run(Plan.parse(Files.readString(plan)), null);
        assertThat(result.describe()).isEqualTo("all invariants hold");
    }

    @ParameterizedTest
    @ValueSource(longs = {3, 8})
    void theSameSeedIsTheSameRun(long seed) {
        List<String> first = new ArrayList<>();
        List<String> second = new ArrayList<>();
        Result one = SimulatedCluster.run(Plan.of(seed), first::add);
        Result other = SimulatedCluster.run(Plan.of(seed), second::add);
        assertThat(second).isEqualTo(first);
        assertThat(other.fingerprint()).isEqualTo(one.fingerprint());
        assertThat(other.events()).isEqualTo(one.events());
    }

    @Test
    void tracingDoesNotChangeTheRun() {
        Result silent = SimulatedCluster.run(Plan.of(5), null);
        Result traced = SimulatedCluster.run(Plan.of(5), line -> {});
        assertThat(traced.fingerprint()).isEqualTo(silent.fingerprint());
    }

    @Test
    void planRoundTripsThroughText() {
        Plan plan = Plan.of(7);
        assertThat(Plan.parse(plan.text())).isEqualTo(plan);
    }

    static LongStream seeds() {
        return LongStream.rangeClosed(1, FIRST_SEEDS);
    }

    static LongStream furtherSeeds() {
        return LongStream.rangeClosed(FIRST_SEEDS + 1, SEEDS);
    }

    @ParameterizedTest
    @MethodSource("furtherSeeds")
    @Tag("full")
    void furtherSeedPasses(long seed) {
        seedPasses(seed);
    }

    @ParameterizedTest
    @MethodSource("seeds")
    @Tag("slow")
    void seedPasses(long seed) {
        assertThat(SimulatedCluster.run(Plan.of(seed), null).describe())
                .as("replay with: bin/simulate --seed %d --trace", seed)
                .isEqualTo("all invariants hold");
    }

    /** A run must not depend on hash order, the real clock or thread scheduling. */
    @Test
    void anotherJvmSeesTheSameRun() throws Exception {
        long seed = 42;
        MessageDigest here = MessageDigest.getInstance("SHA-256");
        SimulatedCluster.run(
                Plan.of(seed), line -> here.update((line + System.lineSeparator()).getBytes(StandardCharsets.UTF_8)));
        Process other = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-XX:+UseSerialGC",
                        "-XX:TieredStopAtLevel=1",
                        "-Dslf4j.provider=" + SimulatedLogs.class.getName(),
                        "-Dslf4j.internal.verbosity=WARN",
                        "-cp",
                        System.getProperty("surefire.test.class.path", System.getProperty("java.class.path")),
                        Simulate.class.getName(),
                        "--seed",
                        String.valueOf(seed),
                        "--trace")
                .redirectError(ProcessBuilder.Redirect.DISCARD)
                .start();
        List<String> lines = other.inputReader(StandardCharsets.UTF_8).readAllLines();
        assertThat(other.waitFor()).isZero();
        // Skip the last line, which is the summary.
        MessageDigest there = MessageDigest.getInstance("SHA-256");
        lines.subList(0, lines.size() - 1)
                .forEach(line -> there.update((line + System.lineSeparator()).getBytes(StandardCharsets.UTF_8)));
        assertThat(lines).hasSizeGreaterThan(100);
        assertThat(HexFormat.of().formatHex(there.digest()))
                .isEqualTo(HexFormat.of().formatHex(here.digest()));
    }
}
