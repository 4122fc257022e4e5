package io.skep.load;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class FleetStatsTest {
    private final FleetStats seen = new FleetStats();

    @Test
    void countsAndTimesTheTasksOfServices() {
        seen.serviceCreated("web", 1_000_000);
        seen.assigned("web", 3_000_000);
        seen.assigned("unknown", 3_000_000);
        seen.started("web", "image", 6_000_000);

        assertThat(seen.assignedTasks()).isEqualTo(2);
        assertThat(seen.running()).isEqualTo(1);
        assertThat(seen.runningOf("image")).isEqualTo(1);
        assertThat(seen.toAssigned().percentileMillis(50)).isEqualTo(2);
        assertThat(seen.toRunning().percentileMillis(50)).isEqualTo(5);

        seen.stopped("image");
        seen.removed();
        assertThat(seen.assignedTasks()).isEqualTo(1);
        assertThat(seen.running()).isZero();
        assertThat(seen.runningOf("image")).isZero();
    }

    @Test
    void completesWhenConditionIsMet() {
        CompletableFuture<Void> two = new CompletableFuture<>();
        seen.when(() -> seen.assignedTasks() == 2, two);
        seen.assigned("web", 0);
        assertThat(two).isNotDone();
        seen.assigned("web", 0);
        assertThat(two).isCompleted();
        seen.removed();

        CompletableFuture<Void> already = new CompletableFuture<>();
        seen.when(() -> seen.assignedTasks() == 1, already);
        assertThat(already).isCompleted();
    }
}
