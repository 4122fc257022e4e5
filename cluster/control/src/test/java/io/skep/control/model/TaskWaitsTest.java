package io.skep.control.model;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.finding.TaskEnd;
import io.skep.apitypes.finding.TaskEndReason;
import io.skep.apitypes.finding.TaskWait;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.TaskStatus;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TaskWaitsTest {
    private static final TaskWait WAIT = new TaskWait(WaitingReason.DEPENDENCY, "db:service_healthy", "any wording");

    private final Task task = TaskWaits.with(Task.getDefaultInstance(), WAIT, Instant.EPOCH);
    private final TaskStatus.Builder status = task.getStatus().toBuilder();

    @Test
    void theCodeDecidesUntilItIsRemovedOrTheTaskEnds() {
        assertThat(TaskWaits.of(status.build())).isEqualTo(WAIT);
        assertThat(TaskWaits.with(task, TaskWait.NONE, Instant.EPOCH)
                        .getStatus()
                        .hasReasonCode())
                .isFalse();
        assertThat(TaskWaits.of(status.setState(TaskState.REJECTED).build())).isEqualTo(TaskWait.NONE);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            task: dockerexec: unhealthy container: host shut down | UNHEALTHY | ''
            invalid mount config: bind source path does not exist: /srv | BIND_SOURCE_MISSING | /srv
            """)
    void theTextOfAnEndDecidesOnlyWithoutItsCode(String text, TaskEndReason reason, String subject) {
        status.setState(TaskState.FAILED).setErr(text);
        assertThat(TaskWaits.end(status.build())).isEqualTo(new TaskEnd(reason, subject));

        status.getReasonCodeBuilder().clear().setReason("other").setErrHash(text.hashCode());
        assertThat(TaskWaits.end(status.build())).isEqualTo(TaskEnd.OTHER);
    }

    @Test
    void aNewerReleasesCodeIsUnknown() {
        status.getReasonCodeBuilder().setReason("later");

        assertThat(TaskWaits.of(status.build()).reason()).isEqualTo(WaitingReason.UNKNOWN);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            waiting for service a to start, whose network namespace it joins | UNKNOWN | '' | true
            no suitable node (insufficient resources on 1 node) | NO_SUITABLE_NODE | '' | false
            volume v was renamed to w | UNKNOWN | '' | false
            """)
    void aChangedTextOverridesTheStaleCode(String text, WaitingReason reason, String subject, boolean temporary) {
        TaskWait wait = TaskWaits.of(status.setErr(text).build());

        assertThat(wait).isEqualTo(new TaskWait(reason, subject, text));
        assertThat(wait.isTemporary()).isEqualTo(temporary);
    }
}
