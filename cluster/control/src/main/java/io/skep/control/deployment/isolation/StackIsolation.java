package io.skep.control.deployment.isolation;

import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Commit;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.wire.NetworkAttachment;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.Task;
import io.skep.wire.TaskIsolation;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Derives the isolation of tasks from one cluster state. It is not stored, so there is no state in which a task of an
 * isolated stack is assigned without it. Not thread-safe.
 */
public final class StackIsolation {
    private final ClusterState state;
    private final Map<String, TaskIsolation> byStack = new TreeMap<>();

    public StackIsolation(ClusterState state) {
        this.state = state;
    }

    /** Returns the task as its node must receive it. */
    public Task applyTo(Task task) {
        if (!isRequired(state, task) || !isLive(task)) {
            return task;
        }
        return task.toBuilder()
                .setIsolation(byStack.computeIfAbsent(stackOf(task), this::build))
                .build();
    }

    private TaskIsolation build(String stack) {
        Map<String, Set<String>> addresses = new TreeMap<>();
        StackUpdates.services(state, stack).stream()
                .flatMap(service -> state.tasksOfService(service.getId()).stream())
                .flatMap(task -> peerAttachments(task).stream())
                .forEach(attachment -> addresses
                        .computeIfAbsent(attachment.getNetwork().getId(), _ -> new TreeSet<>())
                        .addAll(attachment.getAddressesList()));
        TaskIsolation.Builder isolation = TaskIsolation.newBuilder().setStack(stack);
        addresses.forEach((network, peers) ->
                isolation.addPeersBuilder().setNetworkId(network).addAllAddresses(peers));
        return isolation.build();
    }

    /** A task that was told to stop is no peer: on an unreachable node, it may still take outside requests. */
    private static List<NetworkAttachment> peerAttachments(@Nullable Task task) {
        return task == null || !isLive(task)
                ? List.of()
                : task.getNetworksList().stream()
                        .filter(attachment -> !attachment.getNetwork().getSpec().getIngress())
                        .toList();
    }

    /** Returns the tasks whose isolation a commit may have changed. */
    public static List<Task> affectedBy(Commit commit) {
        Set<String> stacks = new TreeSet<>();
        for (Event<?> event : commit.events()) {
            if (event.object() instanceof StackUpdate update
                    && StackUpdates.isolates(commit.before(), update.getStack())
                            != StackUpdates.isolates(commit.after(), update.getStack())) {
                stacks.add(update.getStack());
            }
            Event<Task> task = event.as(Kind.TASK);
            if (task != null
                    && isRequired(commit.after(), task.object())
                    && !peerAttachments(task.before()).equals(peerAttachments(task.after()))) {
                stacks.add(stackOf(task.object()));
            }
        }
        return stacks.isEmpty()
                ? List.of()
                : commit.after().tasks().values().stream()
                        .filter(task -> isLive(task) && stacks.contains(stackOf(task)))
                        .toList();
    }

    public static boolean isRequired(ClusterState state, Task task) {
        return state.stackUpdates().size() > 0 && StackUpdates.isolates(state, stackOf(task));
    }

    /** Returns whether the proxy holds the requests that a service does not accept. This precedes its isolation. */
    public static boolean isInMaintenance(ClusterState state, String serviceId) {
        Service service = state.services().get(serviceId);
        return service != null && StackUpdates.activeSafe(state, service) != null;
    }

    private static String stackOf(Task task) {
        return StackUpdates.stackOf(task.getServiceAnnotations());
    }

    private static boolean isLive(Task task) {
        return TaskStates.isDesired(task) && !TaskStates.isTerminal(task);
    }
}
