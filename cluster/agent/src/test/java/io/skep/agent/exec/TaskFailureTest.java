package io.skep.agent.exec;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class TaskFailureTest {
    @Test
    void includesExitCodeWhenMeaningful() {
        assertThat(TaskFailure.exited(3, "")).hasMessage("task: non-zero exit (3)");
        assertThat(TaskFailure.exited(137, "unhealthy container"))
                .hasMessage("task: non-zero exit (137): unhealthy container");
        assertThat(TaskFailure.exited(0, "unhealthy container")).hasMessage("task: unhealthy container");
    }
}
