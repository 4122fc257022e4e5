package io.skep.task;

import io.skep.agent.exec.TaskFailure;
import io.skep.common.EngineException;
import io.skep.engine.container.Container;
import io.skep.engine.container.TaskLink;
import io.skep.engine.record.ContainerState;
import io.skep.engine.record.ContainerStatus;
import io.skep.task.container.ContainerStates;
import io.skep.task.container.TaskTrees;
import io.skep.wire.UserStopPolicy;
import java.io.IOException;
import java.util.concurrent.locks.ReentrantLock;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets a task go on while a client has stopped its container, if its {@link UserStopPolicy} says so. Restore scripts
 * stop a container, replace its files and start it again; a replacement would meanwhile run on the old data.
 *
 * <p>That needs no manager, and the container's record carries it across a restart of the daemon. Thread-safe.
 */
final class UserStop {
    private static final Logger LOG = LoggerFactory.getLogger(UserStop.class);

    /** Prepares and starts a stopped container. */
    interface Starter {
        void start(Container container) throws TaskFailure, IOException, InterruptedException;
    }

    private final TaskTrees trees;
    private final Starter starter;

    /** Held during a start, which must not overlap with the end of the task or with the work after an exit. */
    private final ReentrantLock lock = new ReentrantLock();

    private volatile UserStopPolicy policy;
    private boolean waiting;
    private volatile boolean ended;

    UserStop(UserStopPolicy policy, TaskTrees trees, Starter starter) {
        this.policy = policy;
        this.trees = trees;
        this.starter = starter;
    }

    void setPolicy(UserStopPolicy next) {
        policy = next;
    }

    void link(Container container) {
        container.taskLink().setOwner(new TaskLink.Owner() {
            @Override
            public boolean outlastsStop() {
                return goesOn(container);
            }

            @Override
            public boolean startAgain() {
                return start(container);
            }
        });
    }

    /** Returns whether a client has stopped the container or is stopping it, and that lasts. */
    boolean isRequested(Container container, ContainerState state) {
        return state.getStopRequested()
                && switch (policy) {
                    case USER_STOP_ENDS_TASK -> false;
                    case USER_STOP_LASTS, UNRECOGNIZED -> true;
                    // The exit is known only to the daemon that has seen it.
                    case USER_STOP_LASTS_UNTIL_RESTART ->
                        ContainerStates.isRunning(state)
                                || container.firstExit().isDone();
                };
    }

    /** Returns whether a client has stopped the container, and may have removed it since. */
    boolean hasHappened(Container container, ContainerState state) {
        return isRequested(container, state) && !ContainerStates.isRunning(state);
    }

    /** Returns whether the task waits for a client to start its container. */
    boolean awaitsStart(Container container, ContainerState state) {
        return !ended && isRequested(container, state) && state.getStatus() == ContainerStatus.EXITED;
    }

    private boolean goesOn(Container container) {
        ContainerState state = container.record().getState();
        return ContainerStates.isRunning(state)
                ? !ended && policy != UserStopPolicy.USER_STOP_ENDS_TASK
                : awaitsStart(container, state);
    }

    /** Follows the container's state, and returns whether the task has begun or ceased to wait. */
    boolean observe(Container container) {
        lock.lock();
        try {
            boolean before = waiting;
            waiting = awaitsStart(container, container.record().getState());
            if (waiting && !before) {
                trees.afterExit(container);
            }
            return waiting != before;
        } catch (IOException e) {
            // This is retried before the next start.
            LOG.warn(
                    "failed to move the files that container {} wrote to its volume: {}",
                    container.id(),
                    e.getMessage());
            return true;
        } finally {
            lock.unlock();
        }
    }

    private boolean start(Container container) {
        lock.lock();
        try {
            if (!awaitsStart(container, container.record().getState())) {
                return false;
            }
            trees.afterExit(container);
            starter.start(container);
            return true;
        } catch (TaskFailure | IOException e) {
            throw EngineException.conflict(
                    "cannot start container " + container.record().getName() + ": " + e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw EngineException.internal(
                    "failed to start container " + container.id() + ": the daemon is stopping", e);
        } finally {
            lock.unlock();
        }
    }

    /** Rules out another start, and waits for one that is in progress. */
    void end() {
        lock.lock();
        try {
            ended = true;
        } finally {
            lock.unlock();
        }
    }
}
