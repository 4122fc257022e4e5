package io.skep.control.model;

import io.skep.common.label.SkepLabel;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Annotations;
import io.skep.wire.HealthConfig;
import io.skep.wire.Node;
import io.skep.wire.RestartPolicy;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The rules of {@link SkepLabel#COMPOSE}, under which tasks start and exit as with Docker Compose. The label is not
 * part of the task spec, so adding it restarts nothing.
 */
public final class ComposeBehaviour {
    /**
     * How long a task that has never been healthy may fail its health check, unless it is one of the
     * {@link JudgedTasks}. Compose never stops a container.
     */
    public static final Duration FIRST_START = TaskPorts.STARTUP_MAX;

    /** The longest timeout of a deployment. */
    private static final Duration JUDGED_START = Duration.ofDays(1);

    /** A task that exits later than this is a worker or a loop, which relies on being restarted. */
    private static final Duration SETUP_MAX = Duration.ofMinutes(30);

    private ComposeBehaviour() {}

    /** Rejects invalid labels. */
    public static void check(ServiceSpec spec) {
        String value = spec.getAnnotations().getLabelsOrDefault(SkepLabel.COMPOSE.key(), "true");
        if (!value.equalsIgnoreCase("true") && !value.equalsIgnoreCase("false")) {
            throw InvalidLabel.of(SkepLabel.COMPOSE.key(), value, "expected true or false");
        }
        String restart = spec.getAnnotations().getLabelsOrDefault(SkepLabel.COMPOSE_RESTART.key(), "no");
        if (!restart.matches("(?i)no|always|unless-stopped|on-failure")) {
            throw InvalidLabel.of(
                    SkepLabel.COMPOSE_RESTART.key(), restart, "expected no, always, unless-stopped or on-failure");
        }
    }

    /** Returns whether the task's service had the label when the task was created. */
    public static boolean appliesTo(Task task) {
        return isSet(task.getServiceAnnotations());
    }

    public static boolean appliesTo(Service service) {
        return isSet(service.getSpec().getAnnotations());
    }

    private static boolean isSet(Annotations service) {
        return service.getLabelsOrDefault(SkepLabel.COMPOSE.key(), "").equalsIgnoreCase("true");
    }

    /**
     * Returns whether a task has done the work of a setup service, and so is not restarted: it has no restart policy,
     * has exited with 0, and shows no sign of being a server or a worker. Either is restarted as in Docker Swarm, or it
     * would stay down unnoticed.
     */
    public static boolean hasFinishedSetup(Service service, Task task) {
        return hasDoneWork(service, task) && !isWorker(service, task);
    }

    /** Returns whether a worker's task has ended a batch. That is no failure, and it is restarted for the next one. */
    public static boolean hasFinishedBatch(Service service, Task task) {
        return hasDoneWork(service, task) && isWorker(service, task);
    }

    /**
     * The restart of a worker is recorded in its service. A replica that was shut down without that record has finished
     * under a release that ran it only once, and an upgrade starts nothing.
     */
    private static boolean isWorker(Service service, Task task) {
        return service.getRepeats() || (replicas(service.getSpec()) > 1 && TaskStates.isDesired(task));
    }

    private static long replicas(ServiceSpec spec) {
        return spec.getReplicated().getReplicas();
    }

    /** Returns whether a task has exited with 0 and has no restart policy. */
    public static boolean hasExitedWithoutPolicy(Task task) {
        return task.getStatus().getState() == TaskState.COMPLETE
                && !task.getSpec().hasRestart();
    }

    /** Returns whether an update makes a service a worker, whose tasks are restarted after exiting with 0. */
    public static boolean becomesWorker(ClusterState state, Service service, ServiceSpec next) {
        return hasRepeated(state, service, next)
                || (replicas(next) > Math.max(1, replicas(service.getSpec()))
                        && state.tasksOfService(service.getId()).stream()
                                .anyMatch(task ->
                                        hasFinishedSetup(service, task) && task.getDesiredState() != TaskState.REMOVE));
    }

    /** Returns whether a service gets the label after it was restarted for lack of it. */
    private static boolean hasRepeated(ClusterState state, Service service, ServiceSpec next) {
        return isSet(next.getAnnotations())
                && !service.getSpec().getAnnotations().containsLabels(SkepLabel.COMPOSE.key())
                && !TaskStates.isJob(service)
                && state.tasksOfService(service.getId()).stream()
                        .anyMatch(task -> hasExitedWithoutPolicy(task) && !appliesTo(task));
    }

    /** Warns that the label does not make a service run only once. */
    public static List<String> warnings(Service service) {
        return service.getRepeats()
                        && appliesTo(service)
                        && !service.getSpec().getTask().hasRestart()
                ? List.of("service " + DisplayFormat.serviceName(service)
                        + " is restarted whenever it exits with 0, as before; add restart: \"no\" if it should run once,"
                        + " or restart: always")
                : List.of();
    }

    private static boolean hasDoneWork(Service service, Task task) {
        return hasExitedWithoutPolicy(task)
                && appliesTo(service)
                && !TaskStates.isJob(service)
                && !isServer(task)
                && TaskStates.statusTime(task)
                        .isBefore(TaskStates.createdAt(task).plus(SETUP_MAX));
    }

    /**
     * Returns whether a task has exited with 0 as intended: by its restart policy, as a setup service or after a batch.
     */
    public static boolean hasFinished(Service service, Task task) {
        return task.getSpec().hasRestart()
                ? task.getStatus().getState() == TaskState.COMPLETE
                        && task.getSpec().getRestart().getCondition() != RestartPolicy.RestartCondition.ANY
                : hasDoneWork(service, task);
    }

    private static boolean isServer(Task task) {
        // A task in another one's network namespace reports that task's sockets.
        TaskSockets sockets = task.getNetworkTaskId().isEmpty() ? TaskSockets.of(task) : null;
        return task.getEndpoint().getSpec().getPortsCount() > 0
                || !BoundPorts.of(task.getSpec()).isEmpty()
                || task.getSpec().getProxyPort() != 0
                || (sockets != null
                        && sockets.reachable().stream().anyMatch(socket -> socket.getPort() < TaskPorts.EPHEMERAL_MIN));
    }

    /**
     * Returns the task to send to a node. A Docker Engine gets the limit for a first start as the start period of the
     * service's health check. That of an image is unknown here, and may have a longer one.
     */
    public static Task forNode(Task task, @Nullable Node node) {
        HealthConfig check = task.getSpec().getContainer().getHealthcheck();
        Duration limit = task.getJudged() ? JUDGED_START : FIRST_START;
        if (check.getTestCount() < 2
                || !appliesTo(task)
                || node == null
                || NodeCapabilities.isSkep(node)
                || ProtoTimes.duration(check.getStartPeriod()).compareTo(limit) >= 0) {
            return task;
        }
        Task.Builder patient = task.toBuilder();
        patient.getSpecBuilder()
                .getContainerBuilder()
                .getHealthcheckBuilder()
                .getStartPeriodBuilder()
                .clear()
                .setSeconds(limit.toSeconds());
        return patient.build();
    }
}
