package io.skep.engine.log;

import io.skep.common.Times;
import io.skep.engine.record.ContainerState;
import io.skep.engine.record.TaskRun;
import java.time.Duration;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;

/** Defines a crash loop: consecutive failures of one version of a service, of which all but the first came quickly. */
public final class CrashLoops {
    /** A task that has run this long has ended any earlier crash loop. */
    public static final Duration STABLE = Duration.ofMinutes(10);

    public static final Comparator<TaskRun> BY_START = Comparator.comparing(run -> Times.of(run.getStartedAt()));

    private CrashLoops() {}

    /** Returns the crash loop that includes the last failure of a series, in order; empty if no task failed. */
    public static List<TaskRun> latest(Collection<TaskRun> series) {
        List<TaskRun> runs = series.stream().sorted(BY_START).toList();
        int end = runs.size();
        while (end > 0 && runs.get(end - 1).getFailure().isEmpty()) {
            end--;
        }
        int first = Math.max(0, end - 1);
        while (first > 0 && repeats(runs.get(first - 1), runs.get(first))) {
            first--;
        }
        return runs.subList(first, end);
    }

    static boolean repeats(TaskRun previous, TaskRun run) {
        return !previous.getFailure().isEmpty()
                && !run.getFailure().isEmpty()
                && previous.getSpecVersion() == run.getSpecVersion()
                && Times.of(run.getStartedAt()).plus(STABLE).isAfter(Times.of(run.getFinishedAt()));
    }

    /** Describes how a container failed; empty if it runs, has succeeded, or was stopped while it was healthy. */
    static String failure(ContainerState state) {
        if (!state.hasFinishedAt() || state.getSupposedToRun() || state.getStoppedAtShutdown()) {
            return "";
        }
        if (state.getStoppedByUser()) {
            // An exit marks any health check as unhealthy; only failed probes show that it was the cause.
            return state.getHealth().getFailingStreak() > 0 ? "stopped while its health check failed" : "";
        }
        return state.getExitCode() == 0
                ? ""
                : "exit code " + state.getExitCode() + (state.getOomKilled() ? ", out of memory" : "");
    }
}
