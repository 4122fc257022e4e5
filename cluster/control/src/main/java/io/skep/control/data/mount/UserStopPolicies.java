package io.skep.control.data.mount;

import io.skep.common.label.SkepLabel;
import io.skep.control.model.ComposeBehaviour;
import io.skep.control.model.DeploymentPolicies;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.wire.Annotations;
import io.skep.wire.Node;
import io.skep.wire.RestartPolicy.RestartCondition;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UserStopPolicy;

/**
 * Decides which tasks stay stopped after {@code docker stop}, as containers do under Compose: those that write data, in
 * a stack from {@code skep compose} or an adoption. All others are replaced, as in Docker Swarm.
 */
public final class UserStopPolicies {
    private UserStopPolicies() {}

    /** Returns the task as its node must receive it. */
    public static Task applyTo(ClusterState state, Task task) {
        UserStopPolicy policy = of(state, task);
        return policy == UserStopPolicy.USER_STOP_ENDS_TASK
                ? task
                : task.toBuilder().setUserStopPolicy(policy).build();
    }

    /** Returns whether a task has started, and its node keeps it if a user stops its container. */
    public static boolean outlastsStop(ClusterState state, Task task) {
        Node node = state.nodes().get(task.getNodeId());
        return task.getStatus().getStateValue() >= TaskState.STARTING_VALUE
                && !TaskStates.isTerminal(task)
                && TaskStates.isDesired(task)
                && node != null
                && NodeCapabilities.isSkep(node)
                && of(state, task) != UserStopPolicy.USER_STOP_ENDS_TASK;
    }

    private static UserStopPolicy of(ClusterState state, Task task) {
        Service service = state.services().get(task.getServiceId());
        if (service == null
                || !ComposeBehaviour.appliesTo(service)
                || TaskStates.isJob(service)
                || !writesData(service, task)
                || !isFromCompose(state, service)) {
            return UserStopPolicy.USER_STOP_ENDS_TASK;
        }
        // A spec has the same condition for always and for unless-stopped.
        boolean always = task.getSpec().hasRestart()
                && task.getSpec().getRestart().getCondition() == RestartCondition.ANY
                && !service.getSpec()
                        .getAnnotations()
                        .getLabelsOrDefault(SkepLabel.COMPOSE_RESTART.key(), "")
                        .equalsIgnoreCase("unless-stopped");
        return always ? UserStopPolicy.USER_STOP_LASTS_UNTIL_RESTART : UserStopPolicy.USER_STOP_LASTS;
    }

    private static boolean writesData(Service service, Task task) {
        return MountData.of(task).stream()
                .anyMatch(data -> data.isWritableData()
                        && !data.isDisposable(service.getSpec().getAnnotations()));
    }

    /** A service that Skep 0.5.0 has stored lacks the label, but has other signs. */
    private static boolean isFromCompose(ClusterState state, Service service) {
        Annotations labels = service.getSpec().getAnnotations();
        return labels.containsLabels(SkepLabel.COMPOSE_RESTART.key())
                || labels.containsLabels(SkepLabel.PROJECT_FILES.key())
                || DeploymentPolicies.ofStack(StackUpdates.history(state, StackUpdates.stackOf(service)))
                        .getKeepsUserStops();
    }
}
