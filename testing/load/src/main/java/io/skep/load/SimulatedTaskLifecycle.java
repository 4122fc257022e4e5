package io.skep.load;

import io.skep.wire.TaskState;

/**
 * Computes a task's next state transition like Docker Engine: one state at a time up to the desired state, or a
 * shutdown if requested.
 */
final class SimulatedTaskLifecycle {
    private SimulatedTaskLifecycle() {}

    /** The operation that takes time on a real host before a state is reached. */
    enum Work {
        NONE,
        /** Pulling the image and creating the container. */
        PREPARE,
        START,
        STOP
    }

    /**
     * One state transition.
     *
     * @param work the operation that precedes it
     * @param next the state that is then reached and reported
     * @param message the status message that Docker Engine reports with it
     */
    record Step(Work work, TaskState next, String message) {}

    private static final Step NOTHING = new Step(Work.NONE, TaskState.UNRECOGNIZED, "");

    /** Returns the next step, or one with state UNRECOGNIZED if the task has reached its desired state. */
    static Step next(TaskState state, TaskState desired) {
        if (desired.getNumber() >= TaskState.SHUTDOWN_VALUE) {
            return state.getNumber() >= TaskState.COMPLETE_VALUE
                    ? NOTHING
                    : new Step(Work.STOP, TaskState.SHUTDOWN, "shutdown");
        }
        if (state.getNumber() >= desired.getNumber()) {
            return NOTHING;
        }
        return switch (state) {
            case NEW, PENDING, ASSIGNED -> new Step(Work.NONE, TaskState.ACCEPTED, "accepted");
            case ACCEPTED -> new Step(Work.NONE, TaskState.PREPARING, "preparing");
            case PREPARING -> new Step(Work.PREPARE, TaskState.READY, "prepared");
            case READY -> new Step(Work.NONE, TaskState.STARTING, "starting");
            case STARTING -> new Step(Work.START, TaskState.RUNNING, "started");
            default -> NOTHING;
        };
    }

    static boolean isDone(Step step) {
        return step.next() == TaskState.UNRECOGNIZED;
    }
}
