package io.skep.control.model;

import io.skep.wire.TaskSpec;
import java.time.Duration;
import java.util.List;

/** Reads the health check of a spec. The managers do not know the one that its image may have. */
public final class HealthChecks {
    private static final Duration START_PERIOD_MAX = Duration.ofHours(24);

    private HealthChecks() {}

    public static boolean isDeclared(TaskSpec spec) {
        List<String> test = spec.getContainer().getHealthcheck().getTestList();
        return !test.isEmpty() && !test.getFirst().equals("NONE");
    }

    /** Returns how long its owner allows a task to start, up to a day. */
    public static Duration startPeriod(TaskSpec spec) {
        long seconds = spec.getContainer().getHealthcheck().getStartPeriod().getSeconds();
        return Duration.ofSeconds(Math.clamp(seconds, 0, START_PERIOD_MAX.toSeconds()));
    }
}
