package io.skep.manager.dispatcher;

import io.skep.control.data.bind.BindSources;
import io.skep.control.data.ledger.ExpectedPaths;
import io.skep.control.data.mount.UserStopPolicies;
import io.skep.control.data.volume.AnonymousVolumes;
import io.skep.control.deployment.isolation.StackIsolation;
import io.skep.control.model.ComposeBehaviour;
import io.skep.control.model.JudgedTasks;
import io.skep.store.ClusterState;
import io.skep.wire.Assignment;
import io.skep.wire.AssignmentChange;
import io.skep.wire.AssignmentChange.AssignmentAction;
import io.skep.wire.Config;
import io.skep.wire.ConfigReference;
import io.skep.wire.ContainerSpec;
import io.skep.wire.ResourceReference;
import io.skep.wire.ResourceType;
import io.skep.wire.Secret;
import io.skep.wire.SecretReference;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Tracks the assignments sent to one node and computes the changes to send next.
 *
 * <p>A task is sent once it is assigned, and stays in the set until it is deleted from the store; the node keeps the
 * containers of finished tasks for exactly that long. Secrets and configs are sent with the first task that uses them,
 * and removed when the last such task finishes or is deleted. Not thread-safe.
 */
public final class AssignmentSet {
    private final String nodeId;
    private final Map<String, Task> sentTasks = new HashMap<>();
    private final Map<String, Set<String>> usersOfSecret = new HashMap<>();
    private final Map<String, Set<String>> usersOfConfig = new HashMap<>();

    public AssignmentSet(String nodeId) {
        this.nodeId = nodeId;
    }

    /** Returns all assignments, for a new stream. */
    List<AssignmentChange> complete(ClusterState state) {
        Set<String> all = new LinkedHashSet<>();
        state.tasksOfNode(nodeId).forEach(task -> all.add(task.getId()));
        return changes(state, all);
    }

    /**
     * Updates the set for the changed tasks.
     *
     * @return the changes to send, in no particular order; empty if the node is up to date
     */
    public List<AssignmentChange> changes(ClusterState state, Collection<String> taskIds) {
        Map<String, AssignmentChange> changes = new LinkedHashMap<>();
        StackIsolation isolation = new StackIsolation(state);
        JudgedTasks judged = new JudgedTasks(state);
        for (String taskId : taskIds) {
            Task task = state.tasks().get(taskId);
            if (task == null || !task.getNodeId().equals(nodeId)) {
                remove(taskId, changes);
            } else if (task.getStatus().getState().getNumber() >= TaskState.ASSIGNED_VALUE) {
                Task derived = ExpectedPaths.applyTo(state, isolation.applyTo(judged.applyTo(task)));
                update(state, UserStopPolicies.applyTo(state, derived), changes);
            }
        }
        return List.copyOf(changes.values());
    }

    private void update(ClusterState state, Task task, Map<String, AssignmentChange> changes) {
        Task before = sentTasks.put(task.getId(), task);
        boolean over = task.getStatus().getState().getNumber() > TaskState.RUNNING_VALUE;
        if (before == null) {
            if (!over) {
                addDependencies(state, task, changes);
            }
        } else {
            if (over) {
                releaseDependencies(before, changes);
            }
            if (task.getStatus().getState() != TaskState.ASSIGNED && equalsIgnoringStatus(before, task)) {
                return;
            }
        }
        changes.put(
                "task " + task.getId(),
                change(
                        AssignmentAction.UPDATE,
                        Assignment.newBuilder()
                                .setTask(ComposeBehaviour.forNode(
                                        BindSources.withCreation(state, AnonymousVolumes.named(task)),
                                        state.nodes().get(nodeId)))));
    }

    private void remove(String taskId, Map<String, AssignmentChange> changes) {
        Task before = sentTasks.remove(taskId);
        if (before == null) {
            return;
        }
        releaseDependencies(before, changes);
        changes.put(
                "task " + taskId,
                change(
                        AssignmentAction.REMOVE,
                        Assignment.newBuilder().setTask(Task.newBuilder().setId(taskId))));
    }

    private void addDependencies(ClusterState state, Task task, Map<String, AssignmentChange> changes) {
        for (String id : secretIds(task)) {
            Secret secret = state.secrets().get(id);
            if (secret != null
                    && usersOfSecret.computeIfAbsent(id, key -> new HashSet<>()).add(task.getId())) {
                // The version info is withheld because it contains a digest of an earlier value.
                changes.put(
                        "secret " + id,
                        change(
                                AssignmentAction.UPDATE,
                                Assignment.newBuilder()
                                        .setSecret(secret.toBuilder().clearVersionInfo())));
            }
        }
        for (String id : configIds(task)) {
            Config config = state.configs().get(id);
            if (config == null) {
                continue;
            }
            Set<String> users = usersOfConfig.computeIfAbsent(id, key -> new HashSet<>());
            users.add(task.getId());
            if (users.size() == 1) {
                changes.put(
                        "config " + id,
                        change(AssignmentAction.UPDATE, Assignment.newBuilder().setConfig(config)));
            }
        }
    }

    private void releaseDependencies(Task task, Map<String, AssignmentChange> changes) {
        for (String id : secretIds(task)) {
            if (releaseLastReference(usersOfSecret, id, task.getId())) {
                changes.put(
                        "secret " + id,
                        change(
                                AssignmentAction.REMOVE,
                                Assignment.newBuilder()
                                        .setSecret(Secret.newBuilder().setId(id))));
            }
        }
        for (String id : configIds(task)) {
            if (releaseLastReference(usersOfConfig, id, task.getId())) {
                changes.put(
                        "config " + id,
                        change(
                                AssignmentAction.REMOVE,
                                Assignment.newBuilder()
                                        .setConfig(Config.newBuilder().setId(id))));
            }
        }
    }

    private static boolean releaseLastReference(Map<String, Set<String>> users, String id, String taskId) {
        Set<String> left = users.get(id);
        if (left == null || !left.remove(taskId) || !left.isEmpty()) {
            return false;
        }
        users.remove(id);
        return true;
    }

    private static Set<String> secretIds(Task task) {
        Set<String> ids = references(task, ResourceType.SECRET);
        ContainerSpec container = task.getSpec().getContainer();
        for (SecretReference reference : container.getSecretsList()) {
            ids.add(reference.getSecretId());
        }
        return ids;
    }

    private static Set<String> configIds(Task task) {
        Set<String> ids = references(task, ResourceType.CONFIG);
        ContainerSpec container = task.getSpec().getContainer();
        for (ConfigReference reference : container.getConfigsList()) {
            ids.add(reference.getConfigId());
        }
        return ids;
    }

    private static Set<String> references(Task task, ResourceType type) {
        Set<String> ids = new LinkedHashSet<>();
        for (ResourceReference reference : task.getSpec().getResourceReferencesList()) {
            if (reference.getResourceType() == type) {
                ids.add(reference.getResourceId());
            }
        }
        return ids;
    }

    /** Compares all fields except the status and metadata. Most of them are identical instances. */
    static boolean equalsIgnoringStatus(Task one, Task other) {
        return one.getDesiredStateValue() == other.getDesiredStateValue()
                && one.getSlot() == other.getSlot()
                && one.getHeld() == other.getHeld()
                && one.getJudged() == other.getJudged()
                && one.getServesEarly() == other.getServesEarly()
                && one.getUserStopPolicyValue() == other.getUserStopPolicyValue()
                && one.hasHandover() == other.hasHandover()
                && one.getHandover().equals(other.getHandover())
                && one.hasOneOff() == other.hasOneOff()
                && one.hasIsolation() == other.hasIsolation()
                && one.getIsolation().equals(other.getIsolation())
                && one.getWatchedPathsList().equals(other.getWatchedPathsList())
                && one.getId().equals(other.getId())
                && one.getServiceId().equals(other.getServiceId())
                && one.getNodeId().equals(other.getNodeId())
                && one.getNetworkTaskId().equals(other.getNetworkTaskId())
                && one.hasSpec() == other.hasSpec()
                && one.getSpec().equals(other.getSpec())
                && one.hasAnnotations() == other.hasAnnotations()
                && one.getAnnotations().equals(other.getAnnotations())
                && one.hasServiceAnnotations() == other.hasServiceAnnotations()
                && one.getServiceAnnotations().equals(other.getServiceAnnotations())
                && one.getNetworksList().equals(other.getNetworksList())
                && one.hasEndpoint() == other.hasEndpoint()
                && one.getEndpoint().equals(other.getEndpoint())
                && one.hasLogDriver() == other.hasLogDriver()
                && one.getLogDriver().equals(other.getLogDriver())
                && one.hasSpecVersion() == other.hasSpecVersion()
                && one.getSpecVersion().equals(other.getSpecVersion())
                && one.getAssignedGenericResourcesList().equals(other.getAssignedGenericResourcesList())
                && one.hasJobIteration() == other.hasJobIteration()
                && one.getJobIteration().equals(other.getJobIteration())
                && one.getVolumesList().equals(other.getVolumesList())
                && one.getVolumeClaimsList().equals(other.getVolumeClaimsList());
    }

    private static AssignmentChange change(AssignmentAction action, Assignment.Builder assignment) {
        return AssignmentChange.newBuilder()
                .setAction(action)
                .setAssignment(assignment)
                .build();
    }
}
