package io.skep.load;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.wire.TaskState;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class SimulatedTaskLifecycleTest {
    private static List<TaskState> life(TaskState from, TaskState desired) {
        List<TaskState> states = new ArrayList<>();
        TaskState state = from;
        for (SimulatedTaskLifecycle.Step step = SimulatedTaskLifecycle.next(state, desired);
                !SimulatedTaskLifecycle.isDone(step);
                step = SimulatedTaskLifecycle.next(state, desired)) {
            state = step.next();
            states.add(state);
        }
        return states;
    }

    @Test
    void goesThroughAllStatesOfAnEngine() {
        assertThat(life(TaskState.ASSIGNED, TaskState.RUNNING))
                .containsExactly(
                        TaskState.ACCEPTED,
                        TaskState.PREPARING,
                        TaskState.READY,
                        TaskState.STARTING,
                        TaskState.RUNNING);
    }

    @Test
    void stopsAtDesiredState() {
        assertThat(life(TaskState.ASSIGNED, TaskState.READY)).endsWith(TaskState.READY);
        assertThat(life(TaskState.READY, TaskState.RUNNING)).containsExactly(TaskState.STARTING, TaskState.RUNNING);
    }

    @Test
    void shutsDownOnceFromAnyState() {
        assertThat(life(TaskState.PREPARING, TaskState.REMOVE)).containsExactly(TaskState.SHUTDOWN);
        assertThat(life(TaskState.RUNNING, TaskState.SHUTDOWN)).containsExactly(TaskState.SHUTDOWN);
        assertThat(life(TaskState.COMPLETE, TaskState.SHUTDOWN)).isEmpty();
    }

    @Test
    void onlyContainersTakeTime() {
        assertThat(SimulatedTaskLifecycle.next(TaskState.PREPARING, TaskState.RUNNING)
                        .work())
                .isEqualTo(SimulatedTaskLifecycle.Work.PREPARE);
        assertThat(SimulatedTaskLifecycle.next(TaskState.STARTING, TaskState.RUNNING)
                        .work())
                .isEqualTo(SimulatedTaskLifecycle.Work.START);
        assertThat(SimulatedTaskLifecycle.next(TaskState.RUNNING, TaskState.SHUTDOWN)
                        .work())
                .isEqualTo(SimulatedTaskLifecycle.Work.STOP);
        assertThat(SimulatedTaskLifecycle.next(TaskState.ACCEPTED, TaskState.RUNNING)
                        .work())
                .isEqualTo(SimulatedTaskLifecycle.Work.NONE);
    }

    @Test
    void neverGoesBackAndAlwaysEnds() {
        for (TaskState from : TaskState.values()) {
            for (TaskState desired : TaskState.values()) {
                checkNeverGoesBackAndAlwaysEnds(from, desired);
            }
        }
    }

    private static void checkNeverGoesBackAndAlwaysEnds(TaskState from, TaskState desired) {
        if (from == TaskState.UNRECOGNIZED || desired == TaskState.UNRECOGNIZED) {
            return;
        }
        List<TaskState> states = life(from, desired);
        assertThat(states).hasSizeLessThanOrEqualTo(5);
        int before = from.getNumber();
        for (TaskState state : states) {
            assertThat(state.getNumber()).isGreaterThan(before);
            before = state.getNumber();
        }
    }
}
