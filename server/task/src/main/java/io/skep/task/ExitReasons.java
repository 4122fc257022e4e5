package io.skep.task;

import io.skep.common.TaskErrors;
import io.skep.common.text.ControlCharacters;
import io.skep.common.text.HumanDuration;
import io.skep.control.model.ComposeBehaviour;
import io.skep.engine.record.ContainerState;
import io.skep.engine.record.HealthProbe;

/** Formats the reason for a container's exit, for the task's error. */
final class ExitReasons {
    /** The error is replicated, and kept in the task history. */
    private static final int OUTPUT_LENGTH_MAX = 200;

    private ExitReasons() {}

    /** Returns the reason for stopping an unhealthy container, with the end of its last failed check's output. */
    static String unhealthy(ContainerState state) {
        return withLastFailure(TaskErrors.UNHEALTHY, state);
    }

    /** Returns the status of a task that is given more time to become healthy. */
    static String notHealthyYet(ContainerState state, boolean limited) {
        return withLastFailure(
                TaskErrors.NOT_HEALTHY_YET
                        + (limited ? ", for at most " + HumanDuration.format(ComposeBehaviour.FIRST_START) : ""),
                state);
    }

    static String healthCheckMissing(ContainerState state) {
        return withLastFailure(TaskErrors.NOT_HEALTHY_YET + ", but the check's program is missing", state);
    }

    private static String withLastFailure(String text, ContainerState state) {
        return state.getHealth().getProbesList().reversed().stream()
                .filter(probe -> probe.getExitCode() != 0)
                .findFirst()
                .map(probe -> text + ": " + describe(probe))
                .orElse(text);
    }

    private static String describe(HealthProbe probe) {
        String output = probe.getOutput().strip().replaceAll("\\s+", " ");
        if (output.codePointCount(0, output.length()) > OUTPUT_LENGTH_MAX) {
            output = "..." + output.substring(output.offsetByCodePoints(output.length(), -OUTPUT_LENGTH_MAX));
        }
        return (probe.getExitCode() < 0 ? "health check failed" : "health check exited with " + probe.getExitCode())
                + (output.isEmpty() ? " and no output" : ": " + ControlCharacters.escape(output));
    }

    /** Adds an OOM kill to the reason, which may be empty, for a container's exit. */
    static String withOomKill(ContainerState state, String reason) {
        if (!state.getOomKilled()) {
            return reason;
        }
        return reason.isEmpty() ? TaskErrors.OUT_OF_MEMORY : TaskErrors.OUT_OF_MEMORY + "; " + reason;
    }
}
