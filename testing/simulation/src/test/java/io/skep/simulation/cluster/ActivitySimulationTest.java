package io.skep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.control.data.activity.ActivityKind;
import io.skep.simulation.cluster.ActivityOwner.Pair;
import io.skep.simulation.cluster.ActivityStack.Layout;
import io.skep.simulation.environment.Trace;
import io.skep.simulation.environment.ViolationRecorder;
import io.skep.simulation.environment.VirtualTime;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

@Tag("full")
class ActivitySimulationTest {
    private static final int SEEDS = 40;

    private final ViolationRecorder verdict = new ViolationRecorder();
    private final List<String> lines = new ArrayList<>();
    private final Trace trace = new Trace(new VirtualTime(), lines::add);

    @ParameterizedTest
    @EnumSource(names = {"PINNED", "REPLICATED", "HOST_PATH"})
    void eachOperationMeetsEachOther(Layout layout) {
        int seed = 0;
        for (ActivityKind running : ActivityKind.values()) {
            if (running == ActivityKind.RENAME
                    ? layout != Layout.PINNED
                    : running == ActivityKind.CONVERSION && layout == Layout.HOST_PATH) {
                // It is refused on such data.
                continue;
            }
            for (ActivityKind requested : ActivityKind.values()) {
                Pair pair = new Pair(running, requested);
                ActivitySimulation simulation =
                        new ActivitySimulation(verdict, trace, layout, ActivitySimulation.random(seed++));
                lines.clear();
                simulation.run(pair);
                assertThat(verdict.first())
                        .as(() -> pair + ", after\n"
                                + String.join("\n", lines.subList(Math.max(0, lines.size() - 20), lines.size())))
                        .isNull();
                assertThat(simulation.pairs()).contains(pair);
            }
        }
    }

    @Test
    void protectedStacksKeepTheInvariantsAndReachTheirSituations() {
        // Seed 9 turns the protection off during a failback, and in seed 93 only a part of a set is away from home.
        for (int seed : List.of(0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 17, 22, 35, 75, 93, 143)) {
            ActivitySimulation.ofProtectedStack(verdict, trace, ActivitySimulation.random(seed))
                    .run();
            assertThat(verdict.first())
                    .as("bin/simulate --protection --seed %d --trace", seed)
                    .isNull();
        }
        assertThat(List.of(
                        "unattended INSTALLING",
                        "requested INSTALLING",
                        "switchover INSTALLING",
                        "PROMOTING epoch",
                        " away ",
                        "outcome=RETURNS,",
                        "outcome=RETURNS_AFTER_COMMAND"))
                .allMatch(situation -> lines.stream().anyMatch(line -> line.contains(situation)));
    }

    @Test
    void randomRunsKeepTheInvariantsAndReachTheirSituations() {
        Set<Pair> pairs = new HashSet<>();
        for (int seed = 0; seed < SEEDS; seed++) {
            ActivitySimulation simulation = new ActivitySimulation(verdict, trace, ActivitySimulation.random(seed));
            simulation.run();
            assertThat(verdict.first())
                    .as("bin/simulate --activities --seed %d --trace", seed)
                    .isNull();
            pairs.addAll(simulation.pairs());
        }
        assertThat(pairs).hasSizeGreaterThan(72).map(Pair::running).contains(ActivityKind.values());
        assertThat(List.of(
                        "PROMOTING epoch",
                        "REVERTING epoch",
                        " manual",
                        " outdated",
                        " unavailable",
                        "FINAL_COPY IN_SYNC",
                        "restore SUCCEEDED IN_SYNC",
                        "rename COMPLETED",
                        "ROLLED_BACK",
                        "returns to its copy"))
                .allMatch(situation -> lines.stream().anyMatch(line -> line.contains(situation)));
    }
}
