package io.skep.simulation.mutation;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.simulation.Simulate;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks that the simulation finds planted bugs; {@code bin/simulate --planted} tries all of them. */
@Tag("slow")
class PlantedBugTest {
    private final PlantedBugRunner planting = new PlantedBugRunner(
            Path.of("../.."),
            System.getProperty("surefire.test.class.path", System.getProperty("java.class.path")),
            Simulate.class);

    /** Fails when a change to the product code invalidates a planted bug. */
    @Test
    void eachPlantedBugMatchesItsSource() throws IOException {
        for (PlantedBug bug : PlantedBug.ALL) {
            assertThat(bug.planted(Path.of("../.."))).contains(bug.wrong());
        }
    }

    @Test
    @Tag("full")
    void allPlantedBugsCompile(@TempDir Path directory) throws IOException {
        List<PlantedBug> left = new ArrayList<>(PlantedBug.ALL);
        for (int round = 0; !left.isEmpty(); round++) {
            List<PlantedBug> atOnce = new ArrayList<>();
            for (PlantedBug bug : left) {
                if (atOnce.stream().noneMatch(other -> other.source().equals(bug.source()))) {
                    atOnce.add(bug);
                }
            }
            planting.compile(atOnce, directory.resolve("round" + round));
            left.removeAll(atOnce);
        }
    }

    @Test
    @Tag("full")
    void aGeneratedMutantIsKilled() throws IOException, InterruptedException {
        List<String> lines = new ArrayList<>();
        String only = "control/ControlLoop:\\d+ without the call of recordResult$";

        int status = MutationTesting.run(planting, new MutationTesting.Settings(5, 1, 1, 1, only), lines::add);

        assertThat(lines).contains("control: 1 of 1 mutants are reached", "    1 killed by \"exactly-once requests\"");
        assertThat(status).isZero();
    }

    @ParameterizedTest
    @Tag("full")
    @ValueSource(
            strings = {
                "request outcomes are not recorded",
                "reserved memory is not counted",
                "a move proceeds during an import",
                "a copy has the time at which its pass ended",
                "an update completes before its last tasks run",
            })
    void plantedBugViolatesItsInvariant(String name) throws IOException, InterruptedException {
        PlantedBug planted = PlantedBug.ALL.stream()
                .filter(bug -> bug.name().equals(name))
                .findFirst()
                .orElseThrow();
        assertThat(planting.find(planted)).contains("BROKEN: " + planted.rule());
    }
}
