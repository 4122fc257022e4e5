package io.skep.task;

import io.skep.engine.record.ContainerState;
import io.skep.engine.record.HealthProbe;
import io.skep.task.container.ContainerStates;
import java.util.regex.Pattern;

/** Recognizes a health check that cannot pass, because the container lacks its program. */
final class MissingHealthCheck {
    private static final int NOT_FOUND_CODE = 127;

    /** A check such as {@code curl -f URL || exit 1} hides the shell's exit code, but not its message. */
    private static final Pattern SHELL_ERROR =
            Pattern.compile("\\S*sh: ((line )?\\d+: )?\\S+: (command )?not found\\s*");

    private MissingHealthCheck() {}

    /** As under Docker, an entrypoint has the start period and all retries to install the program. */
    static boolean isShownBy(ContainerState state) {
        if (!ContainerStates.isUnhealthy(state) || state.getHealth().getProbesCount() == 0) {
            return false;
        }
        HealthProbe last = state.getHealth().getProbesList().getLast();
        return last.getExitCode() == NOT_FOUND_CODE
                || SHELL_ERROR.matcher(last.getOutput()).matches();
    }
}
