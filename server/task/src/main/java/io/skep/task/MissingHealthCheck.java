package io.skep.task;

import io.skep.common.Times;
import io.skep.engine.record.ContainerState;
import io.skep.engine.record.HealthProbe;
import java.time.Duration;
import java.util.regex.Pattern;

/** Recognizes a health check that cannot pass, because the container lacks its program. */
final class MissingHealthCheck {
    private static final int NOT_FOUND_CODE = 127;

    /** A check such as {@code curl -f URL || exit 1} hides the shell's exit code, but not its message. */
    private static final Pattern SHELL_ERROR =
            Pattern.compile("\\S*sh: ((line )?\\d+: )?\\S+: (command )?not found\\s*");

    /** An entrypoint may still be writing the check's script. */
    private static final Duration SETUP_TIME = Duration.ofSeconds(10);

    private MissingHealthCheck() {}

    /** Failures within the start period do not count, so that an entrypoint can install the program. */
    static boolean isShownBy(ContainerState state) {
        if (state.getHealth().getFailingStreak() == 0 || state.getHealth().getProbesCount() == 0) {
            return false;
        }
        HealthProbe last = state.getHealth().getProbesList().getLast();
        return (last.getExitCode() == NOT_FOUND_CODE
                        || SHELL_ERROR.matcher(last.getOutput()).matches())
                && (state.getHealth().getStatus().equals("unhealthy")
                        || !Times.of(last.getStart())
                                .isBefore(Times.of(state.getStartedAt()).plus(SETUP_TIME)));
    }
}
