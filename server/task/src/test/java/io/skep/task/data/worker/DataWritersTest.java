package io.skep.task.data.worker;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.engine.record.ContainerState;
import io.skep.engine.record.ContainerStatus;
import java.util.Optional;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class DataWritersTest {
    /** A start at second 0 stands for none. */
    @ParameterizedTest
    @CsvSource({
        "EXITED, 1, REMOVING, 1, false",
        "CREATED, 0, REMOVING, 0, false",
        "PAUSED, 1, PAUSED, 1, false",
        "PAUSED, 1, RUNNING, 1, true",
        "PAUSED, 1, EXITED, 1, true",
        "RUNNING, 1, RUNNING, 1, true",
        "EXITED, 1, EXITED, 2, true",
        "CREATED, 0, REMOVING, 2, true"
    })
    void onlyAContainerThatMayHaveRunDisturbsACopy(
            ContainerStatus before, long startBefore, ContainerStatus after, long startAfter, boolean disturbs) {
        assertThat(activity(before, startBefore).equals(activity(after, startAfter)))
                .isNotEqualTo(disturbs);
    }

    private static Optional<Object> activity(ContainerStatus status, long startSecond) {
        ContainerState.Builder state = ContainerState.newBuilder().setStatus(status);
        if (startSecond > 0) {
            state.getStartedAtBuilder().setSeconds(startSecond);
        }
        return DataWriters.activity(state.build());
    }
}
