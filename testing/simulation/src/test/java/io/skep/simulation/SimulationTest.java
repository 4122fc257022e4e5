package io.skep.simulation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.fail;

import io.skep.simulation.cluster.SimulatedCluster;
import io.skep.simulation.cluster.SimulatedCluster.Result;
import io.skep.simulation.workload.Plan;
import java.io.IOException;
import java.net.URISyntaxException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs the regression plans, then fresh seeds for a limited time. The property {@code skep.simulation.seconds} sets the
 * duration, and {@code skep.simulation.start} the first seed.
 *
 * <p>By default the first seed is derived from the simulated sources: every change is tested with new seeds, and the
 * same sources always get the same seeds, so results are reproducible.
 */
class SimulationTest {
    private static final String SECONDS_DEFAULT = "15";
    private static final long SEEDS_PER_CHANGE = 1_000_000;

    /** The modules that run in the simulation. */
    private static final List<String> MODULES = List.of(
            "base/wire",
            "base/certs",
            "cluster/raft",
            "cluster/store",
            "cluster/control",
            "cluster/manager",
            "cluster/agent",
            "runtime/gossip",
            "testing/simulation");

    static Stream<Path> plans() throws IOException, URISyntaxException {
        Path folder = Path.of(Objects.requireNonNull(SimulationTest.class.getResource("/plans"))
                .toURI());
        try (Stream<Path> files = Files.list(folder)) {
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

    @Test
    void freshSeedsPass() throws IOException {
        Duration time =
                Duration.ofSeconds(Long.parseLong(System.getProperty("skep.simulation.seconds", SECONDS_DEFAULT)));
        long end = System.nanoTime() + time.toNanos();
        long start = Long.getLong("skep.simulation.start", startOfTheseSources());
        System.out.println("seeds from " + start + " on");
        int runs = 0;
        for (long seed = start; System.nanoTime() - end < 0; seed++) {
            Result result = SimulatedCluster.run(Plan.of(seed), null);
            if (result.violation() != null) {
                fail(
                        "seed %1$d: %2$s%nreplay: bin/simulate --seed %1$d --trace%nshrink: bin/simulate --seed %1$d --shrink"
                                .formatted(seed, result.describe()));
            }
            runs++;
        }
        System.out.println(runs + " seeds passed");
    }

    private static long startOfTheseSources() throws IOException {
        CRC32C sum = new CRC32C();
        for (String module : MODULES) {
            try (Stream<Path> files = Files.walk(Path.of("../..", module, "src", "main"))) {
                for (Path file : files.filter(Files::isRegularFile).sorted().toList()) {
                    sum.update(file.toString().getBytes(StandardCharsets.UTF_8));
                    sum.update(Files.readAllBytes(file));
                }
            }
        }
        return sum.getValue() * SEEDS_PER_CHANGE;
    }

    /** Nothing of a run may come from the machine: the order of a hash, a clock, a thread. */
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
        // The last line sums up.
        MessageDigest there = MessageDigest.getInstance("SHA-256");
        lines.subList(0, lines.size() - 1)
                .forEach(line -> there.update((line + System.lineSeparator()).getBytes(StandardCharsets.UTF_8)));
        assertThat(lines).hasSizeGreaterThan(100);
        assertThat(HexFormat.of().formatHex(there.digest()))
                .isEqualTo(HexFormat.of().formatHex(here.digest()));
    }
}
