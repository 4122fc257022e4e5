package io.skep.control;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.label.ShutdownRecord;
import io.skep.common.label.SkepLabel;
import io.skep.control.cluster.NodeLiveness;
import io.skep.control.model.CommandException;
import io.skep.control.model.IdSource;
import io.skep.control.model.Loop;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.NodeStatus;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.Version;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * An in-memory cluster with the task control loops, obedient fake agents and a manual clock. Specs are written directly
 * to the state, or sent as commands where validation matters.
 */
public final class TestCluster {
    private static final int STEPS_MAX = 20_000;

    public final ReplicatedTestState world;
    public final Set<String> failingImages = new HashSet<>();

    /** The images whose tasks never start. */
    public final Set<String> rejectedImages = new HashSet<>();
    /** Checked after every step. */
    public Consumer<ClusterState> invariant = state -> {};

    /** How far the leader's wall clock is ahead of the time of its steps. */
    public Duration clockError = Duration.ZERO;

    private final IdSource ids;
    private ControlLoop loop;
    private @Nullable Instant nextWake;

    public TestCluster(long seed, Node... nodes) {
        this.world = ControlFixtures.world(nodes);
        this.ids = ControlFixtures.ids(seed);
        this.loop = newLeader();
        step();
    }

    private ControlLoop newLeader() {
        NodeLiveness liveness = new NodeLiveness(world.state(), world.now());
        LoopPhases phases = new LoopPhases(world.state(), world.now(), ids, liveness, Long.MAX_VALUE);
        List<Loop> loops = phases.taskLoops();
        return new ControlLoop(ControlLoop.withSurveys(phases.commands(List::of), loops), loops);
    }

    /** Replaces the leader with one that is rebuilt from the state alone. */
    public void changeLeader() {
        loop = newLeader();
        step();
    }

    /** Replaces the leader with one that runs all loops, and so needs reports of the nodes' sessions. */
    public void changeToFullLeader(Predicate<ShutdownRecord> bootedSince) {
        loop = new ControlLoop(world.state(), world.now(), ids, List::of, Long.MAX_VALUE, bootedSince);
        step();
    }

    public ClusterState state() {
        return world.state();
    }

    /** Applies changes, and runs the control loops in the same step. */
    public void change(Consumer<Transaction> changes) {
        Transaction transaction = world.begin();
        changes.accept(transaction);
        nextWake = loop.step(transaction, world.now(), world.now().plus(clockError), List.of())
                .nextWake();
        if (!transaction.isEmpty()) {
            world.commit(transaction);
        }
        invariant.accept(world.state());
    }

    /** Runs a user's command; returns whether it was accepted. */
    public boolean attempt(Command.Builder command) {
        return rejection(command) == null;
    }

    /** Runs a command of a user; returns why it was rejected, or null. */
    public @Nullable String rejection(Command.Builder command) {
        CommandException error = outcome(command).error();
        return error == null ? null : error.text();
    }

    public ControlLoop.Outcome outcome(Command.Builder command) {
        Transaction transaction = world.begin();
        ControlLoop.Step step =
                loop.step(transaction, world.now(), world.now().plus(clockError), List.of(command.build()));
        nextWake = step.nextWake();
        if (!transaction.isEmpty()) {
            world.commit(transaction);
        }
        invariant.accept(world.state());
        return step.outcomes().getFirst();
    }

    public void step() {
        change(transaction -> {});
    }

    public Service create(Service.Builder service) {
        change(transaction -> transaction.put(Kind.SERVICE, service.build()));
        return service(service.getId());
    }

    public Service service(String id) {
        Service found = state().services().get(id);
        if (found == null) {
            throw new AssertionError("no service " + id);
        }
        return found;
    }

    /** Updates a service as the command of a user does. */
    public void update(String id, Consumer<ServiceSpec.Builder> edit) {
        change(transaction -> {
            Service before = service(id);
            ServiceSpec.Builder spec = before.getSpec().toBuilder();
            edit.accept(spec);
            Service.Builder after = before.toBuilder()
                    .setPreviousSpec(before.getSpec())
                    .setPreviousSpecVersion(before.getSpecVersion())
                    .setSpec(spec)
                    .setSpecVersion(before.getMeta().getVersion())
                    .clearUpdateStatus();
            if (TaskStates.isJob(before)) {
                Version.Builder iteration = after.getJobStatusBuilder().getJobIterationBuilder();
                iteration.setIndex(iteration.getIndex() + 1);
            }
            transaction.put(Kind.SERVICE, after.build());
        });
    }

    public void setClusterLabel(SkepLabel label, String value) {
        Cluster.Builder cluster = Objects.requireNonNull(state().cluster()).toBuilder();
        cluster.getSpecBuilder().getAnnotationsBuilder().putLabels(label.key(), value);
        change(transaction -> transaction.put(Kind.CLUSTER, cluster.build()));
    }

    public void setImage(String serviceId, String image) {
        update(serviceId, spec -> spec.getTaskBuilder().getContainerBuilder().setImage(image));
    }

    public void scale(String serviceId, long replicas) {
        update(serviceId, spec -> spec.getReplicatedBuilder().setReplicas(replicas));
    }

    public void remove(String serviceId) {
        change(transaction -> transaction.remove(Kind.SERVICE, serviceId));
    }

    public void node(String id, Consumer<Node.Builder> edit) {
        change(transaction -> {
            Node.Builder node = node(id).toBuilder();
            edit.accept(node);
            transaction.put(Kind.NODE, node.build());
        });
    }

    public Node node(String id) {
        Node found = state().nodes().get(id);
        if (found == null) {
            throw new AssertionError("no node " + id);
        }
        return found;
    }

    public void setAvailability(String nodeId, Availability availability) {
        node(nodeId, node -> node.getSpecBuilder().setAvailability(availability));
    }

    public void setNodeState(String nodeId, NodeStatus.State state) {
        node(nodeId, node -> node.getStatusBuilder().setState(state));
    }

    /** Reports the state of a task as its agent does. */
    public void report(String taskId, TaskState state) {
        change(transaction -> put(transaction, taskId, state));
    }

    private void put(Transaction transaction, String taskId, TaskState state) {
        Task task = transaction.state().tasks().get(taskId);
        if (task != null && task.getStatus().getStateValue() < state.getNumber()) {
            transaction.put(
                    Kind.TASK,
                    task.toBuilder()
                            .setStatus(ControlFixtures.status(state, world.now())
                                    .setAppliedAt(ProtoTimes.timestamp(world.now())))
                            .build());
        }
    }

    /** Advances each matching task on a live node by one state; returns whether any task changed. */
    public boolean agentsStep(Predicate<Task> which) {
        List<Task> due = tasks(task -> nextState(task) != null && which.test(task));
        if (!due.isEmpty()) {
            change(transaction -> due.forEach(task -> {
                TaskState next = nextState(task);
                if (next != null) {
                    put(transaction, task.getId(), next);
                }
            }));
        }
        return !due.isEmpty();
    }

    /** Returns the next state that a task's agent would report, or null if there is none. */
    @Nullable
    TaskState nextState(Task task) {
        Node node = state().nodes().get(task.getNodeId());
        TaskState state = task.getStatus().getState();
        if (node == null
                || node.getStatus().getState() == NodeStatus.State.DOWN
                || state.getNumber() < TaskState.ASSIGNED_VALUE
                || TaskStates.isTerminal(task)) {
            return null;
        }
        if (task.getDesiredStateValue() >= TaskState.SHUTDOWN_VALUE) {
            return TaskState.SHUTDOWN;
        }
        boolean rejected = rejectedImages.contains(task.getSpec().getContainer().getImage());
        boolean fails = failingImages.contains(task.getSpec().getContainer().getImage());
        return switch (state) {
            case ASSIGNED -> TaskState.ACCEPTED;
            case ACCEPTED -> TaskState.PREPARING;
            case PREPARING -> TaskState.READY;
            case READY ->
                task.getDesiredState() == TaskState.READY ? null : rejected ? TaskState.REJECTED : TaskState.STARTING;
            case STARTING -> fails ? TaskState.FAILED : TaskState.RUNNING;
            case RUNNING -> task.getDesiredState() == TaskState.COMPLETE ? TaskState.COMPLETE : null;
            default -> null;
        };
    }

    /** Runs the agents and the leader until they are idle, without advancing the clock. */
    public void runUntilIdle() {
        for (int i = 0; i < STEPS_MAX; i++) {
            boolean leaderHasMore = nextWake != null && !nextWake.isAfter(world.now());
            if (leaderHasMore) {
                step();
            } else if (!agentsStep(task -> true)) {
                return;
            }
        }
        throw new AssertionError("the cluster does not come to rest");
    }

    /** Advances the clock while running the agents and the leader. */
    public void advance(Duration time) {
        Instant end = world.now().plus(time);
        runUntilIdle();
        while (nextWake != null && !nextWake.isAfter(end)) {
            world.advance(Duration.between(world.now(), nextWake));
            step();
            runUntilIdle();
        }
        world.advance(Duration.between(world.now(), end));
        step();
        runUntilIdle();
    }

    /** Advances the clock while running only the leader. */
    public void advanceWithoutAgents(Duration time) {
        Instant end = world.now().plus(time);
        while (nextWake != null && !nextWake.isAfter(end)) {
            world.advance(Duration.between(world.now(), nextWake));
            step();
        }
        world.advance(Duration.between(world.now(), end));
        step();
    }

    public Task task(String id) {
        Task found = state().tasks().get(id);
        if (found == null) {
            throw new AssertionError("no task " + id);
        }
        return found;
    }

    public List<Task> tasks(Predicate<Task> which) {
        return state().tasks().values().stream()
                .filter(which)
                .sorted(Comparator.comparingLong(Task::getSlot)
                        .thenComparing(TaskStates::createdAt)
                        .thenComparing(Task::getId))
                .toList();
    }

    public List<Task> tasksOf(String serviceId) {
        return tasks(task -> task.getServiceId().equals(serviceId));
    }

    public List<Task> running(String serviceId) {
        return tasks(task -> task.getServiceId().equals(serviceId)
                && task.getStatus().getState() == TaskState.RUNNING
                && task.getDesiredState() == TaskState.RUNNING);
    }

    public void assertRunning(String serviceId, int count) {
        assertThat(running(serviceId)).hasSize(count);
    }
}
