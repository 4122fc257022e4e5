package io.skep.daemon;

import static io.skep.common.NodeCondition.Type.RUNTIME_UNAVAILABLE;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.NodeCondition;
import io.skep.common.NodeConditions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ReadinessProbeTest {
    private static final NodeCondition BLOCKED = new NodeCondition(RUNTIME_UNAVAILABLE, "", "blocked", "");
    private static final NodeCondition FAILED = new NodeCondition(RUNTIME_UNAVAILABLE, "", "failed", "");

    private final NodeConditions conditions = new NodeConditions(InstantSource.system());
    private final Queue<Runnable> checks = new ArrayDeque<>();
    private Optional<NodeCondition> result = Optional.empty();
    private final ReadinessProbe probe =
            new ReadinessProbe(() -> result, BLOCKED, new ReadinessProbe.Limits(2, 4), conditions, checks::add);

    @Test
    void slowResponsesRaiseNothing() {
        for (int round = 0; round < 3; round++) {
            for (int tick = 0; tick < 4; tick++) {
                assertThat(probe.tick()).isEmpty();
            }
            checks.remove().run();
        }
        assertThat(conditions.all()).isEmpty();
    }

    @Test
    void aBlockedCheckIsReportedUntilItReturns() {
        for (int tick = 0; tick < 4; tick++) {
            var _ = probe.tick();
        }
        assertThat(probe.tick()).contains(BLOCKED);
        assertThat(conditions.all()).hasSize(1);
        assertThat(checks).hasSize(1);

        checks.remove().run();
        assertThat(conditions.all()).isEmpty();
    }

    @Test
    void onlyALastingFailureIsReported() {
        result = Optional.of(FAILED);
        for (int tick = 0; tick < 2; tick++) {
            assertThat(probe.tick()).isEmpty();
            checks.remove().run();
        }
        assertThat(probe.tick()).contains(FAILED);
    }

    @Test
    void theDiskIsWrittenToAgainOnlyAfterAFailure(@TempDir Path directory) throws IOException {
        AtomicLong taskFailures = new AtomicLong();
        DiskWriteCheck disk = new DiskWriteCheck(List.of(directory), taskFailures::get);
        assertThat(disk.check()).isEmpty();
        assertThat(directory).isEmptyDirectory();

        Path obstacle = Files.createDirectories(directory.resolve(".write-probe/obstacle"));
        assertThat(disk.check()).isEmpty();
        taskFailures.incrementAndGet();
        assertThat(disk.check()).isPresent();
        assertThat(disk.check()).isPresent();

        Files.delete(obstacle);
        Files.delete(directory.resolve(".write-probe"));
        assertThat(disk.check()).isEmpty();
    }
}
