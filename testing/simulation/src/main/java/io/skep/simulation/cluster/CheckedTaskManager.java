package io.skep.simulation.cluster;

import io.skep.agent.exec.ClusterNetworkConfig;
import io.skep.agent.exec.NetworkAttacher;
import io.skep.agent.exec.NodeAddresses;
import io.skep.agent.exec.RuntimeOutage;
import io.skep.agent.exec.TaskController;
import io.skep.agent.exec.TaskExecutor;
import io.skep.agent.exec.TaskLogSink;
import io.skep.agent.exec.VolumeOperator;
import io.skep.agent.task.StatusReporter;
import io.skep.agent.task.TaskManager;
import io.skep.agent.task.TaskStore;
import io.skep.agent.transport.ManagerConnector;
import io.skep.simulation.cluster.SimulatedEngine.Container;
import io.skep.simulation.environment.SimulatedProcess;
import io.skep.simulation.invariants.Invariants;
import io.skep.wire.Config;
import io.skep.wire.EncryptionKey;
import io.skep.wire.LogSubscriptionOptions;
import io.skep.wire.NodeDescription;
import io.skep.wire.Peer;
import io.skep.wire.PluginDescription;
import io.skep.wire.Secret;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.TaskStatus;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Runs the production {@link TaskManager} on a {@link SimulatedEngine} for one daemon process, and checks everything
 * that it loads, stores and reports against the actual containers.
 */
final class CheckedTaskManager implements InspectableTaskRunner {
    static final String RULE = "agent task lifecycle";
    private static final String OUTAGE_RULE = "runtime outage";

    private final SimulatedCluster world;
    private final SimulatedEngine engine;
    private final SimulatedProcess process;
    private final Random random;
    private final SimulatedRunner.ContainerObserver witness;
    private final Consumer<List<Peer>> managers;
    private final SimulatedLeases leases;
    private final TaskManager manager;
    private final Map<String, SimulatedController> controllers = new HashMap<>();
    private final Map<String, Task> assigned = new HashMap<>();
    private final Set<String> dependencies = new HashSet<>();
    private @Nullable ClusterNetworkConfig networking;
    private final Set<String> abandoned = new HashSet<>();
    private Consumer<RuntimeOutage> outageListener = _ -> {};
    private @Nullable ScheduledExecutorService serial;

    /**
     * Creates the task manager.
     *
     * @param managers receives the gossip seeds
     */
    CheckedTaskManager(
            SimulatedCluster world,
            SimulatedEngine engine,
            SimulatedProcess process,
            Random random,
            SimulatedRunner.ContainerObserver witness,
            Consumer<List<Peer>> managers,
            ManagerConnector connector) {
        this.world = world;
        this.engine = engine;
        this.process = process;
        this.random = random;
        this.witness = witness;
        this.managers = managers;
        this.leases = new SimulatedLeases(world, engine, process, connector);
        this.manager = new TaskManager(new Containers(), new CheckedStore(engine.openStore()), process);
    }

    private void require(boolean holds, String otherwise) {
        if (!holds) {
            throw world.verdict().violation(RULE, process.host() + " " + otherwise);
        }
    }

    @Override
    public String unavailableReason() {
        return manager.unavailableReason();
    }

    @Override
    public void start(ScheduledExecutorService serial) {
        this.serial = serial;
        manager.start(serial);
        if (world.plan().hasSharedVolumes()) {
            leases.keepRenewing();
        }
        require(Objects.equals(networking, engine.networking), "did not recover its networks");
        for (Container each : engine.running()) {
            TaskStatus stored = engine.stored.get(each.task.getId());
            // A starting task may still be waiting for its secrets.
            require(
                    controllers.containsKey(each.task.getId())
                            || (stored != null && stored.getState() == TaskState.STARTING),
                    "did not recover running task " + each.task.getId());
        }
    }

    @Override
    public void describeRecovery(NodeDescription.Builder description) {
        manager.describeRecovery(description);
    }

    @Override
    public void setRecoveryListener(Runnable listener) {
        manager.setRecoveryListener(listener);
    }

    @Override
    public void setDependencies(List<Secret> secrets, List<Config> configs) {
        manager.setDependencies(secrets, configs);
    }

    @Override
    public VolumeOperator volumeOperator() {
        return SimulatedVolumeOperator.of(world, process, random);
    }

    @Override
    public void setNetworkConfig(ClusterNetworkConfig next) {
        manager.setNetworkConfig(next);
        require(next.equals(networking), "does not use the network configuration that it received");
        engine.networking = next;
    }

    @Override
    public void assign(Task task, StatusReporter reporter) {
        witness.assigned(task);
        assigned.put(task.getId(), task);
        manager.assign(task, (taskId, status) -> {
            require(
                    status.equals(engine.stored.get(taskId)),
                    "reports a status of " + taskId + " that it has not stored");
            reporter.report(taskId, status);
        });
    }

    @Override
    public void remove(String taskId) {
        manager.remove(taskId);
    }

    @Override
    public void retain(Set<String> taskIds) {
        manager.retain(taskIds);
    }

    @Override
    public Collection<String> tasks() {
        Set<String> all = new TreeSet<>(engine.stored.keySet());
        all.addAll(engine.ids());
        return all;
    }

    @Override
    public Collection<String> dependencies() {
        return dependencies;
    }

    @Override
    public List<EncryptionKey> networkKeys() {
        return networking == null ? List.of() : networking.keys();
    }

    @Override
    public void crash() {
        // Containers outlive their daemon.
    }

    /** Reports a hung runtime to the task manager, and checks that it terminates every task that has no process. */
    void reportOutage() {
        List<String> dead = engine.ids().stream()
                .map(id -> Objects.requireNonNull(engine.container(id)))
                .filter(container ->
                        container.exitCode != null && container.task.getSpec().hasContainer())
                .map(container -> container.task.getId())
                .toList();
        outageListener.accept(new RuntimeOutage() {
            @Override
            public String reason() {
                return "the runtime hangs";
            }

            @Override
            public boolean abandon(Task task) {
                if (runs(task.getId())) {
                    return false;
                }
                abandoned.add(task.getId());
                return true;
            }
        });
        Objects.requireNonNull(serial).execute(() -> {
            for (String id : dead) {
                TaskStatus status = engine.stored.get(id);
                if (status != null && status.getStateValue() <= TaskState.RUNNING_VALUE) {
                    throw world.verdict()
                            .violation(
                                    OUTAGE_RULE,
                                    process.host() + " has task " + id + " as " + status.getState()
                                            + ", but its container is gone");
                }
            }
        });
    }

    private boolean runs(String taskId) {
        Container container = engine.container(taskId);
        return container != null && container.isRunning();
    }

    /** Checks a task's new status against the actual state of its container. */
    private void check(String taskId, TaskStatus status) {
        TaskStatus before = engine.stored.put(taskId, status);
        if (before == null || before.getState() == status.getState()) {
            return;
        }
        String says = "reports that task " + taskId + " is " + status.getState();
        require(
                before.getStateValue() < status.getStateValue() && before.getStateValue() <= TaskState.RUNNING_VALUE,
                says + " after " + before.getState());
        Container container = engine.container(taskId);
        boolean runs = runs(taskId);
        SimulatedController controller = controllers.get(taskId);
        Task task = assigned.get(taskId);
        if (task != null && status.getErr().endsWith("was not sent to this node")) {
            Invariants.used(task).stream()
                    .filter(id -> !dependencies.contains(id))
                    .forEach(id -> witness.misses(task, id));
            require(!dependencies.containsAll(Invariants.used(task)), says + " for a missing secret that it has");
            require(!runs, says + ", but it is running");
            return;
        }
        boolean failed = abandoned.contains(taskId) || (controller != null && controller.hasFailed());
        require(
                switch (status.getState()) {
                    case READY -> container != null;
                    case RUNNING -> engine.wasStarted(taskId);
                    case COMPLETE -> container != null && Objects.equals(container.exitCode, 0);
                    case SHUTDOWN -> !runs;
                    case FAILED -> failed && !runs && before.getStateValue() >= TaskState.STARTING_VALUE;
                    case REJECTED -> failed && !engine.wasStarted(taskId);
                    default -> true;
                },
                says + ", which is false");
    }

    private final class CheckedStore implements TaskStore {
        private final TaskStore store;

        CheckedStore(TaskStore store) {
            this.store = store;
        }

        @Override
        public List<Task> load() {
            List<Task> tasks = store.load();
            Map<String, TaskStatus> loaded = new HashMap<>();
            tasks.forEach(task -> loaded.put(task.getId(), task.getStatus()));
            require(loaded.equals(engine.stored), "loads different tasks than it stored");
            return tasks;
        }

        @Override
        public void put(Task task) {
            check(task.getId(), task.getStatus());
            store.put(task);
        }

        @Override
        public void putStatus(String taskId, TaskStatus status) {
            require(engine.stored.containsKey(taskId), "stores a status of task " + taskId + " without the task");
            check(taskId, status);
            store.putStatus(taskId, status);
        }

        @Override
        public void remove(String taskId) {
            require(engine.container(taskId) == null, "forgets task " + taskId + " and leaves its container");
            engine.stored.remove(taskId);
            controllers.remove(taskId);
            abandoned.remove(taskId);
            store.remove(taskId);
        }

        @Override
        public @Nullable ClusterNetworkConfig networkConfig() {
            return store.networkConfig();
        }

        @Override
        public void putNetworkConfig(ClusterNetworkConfig next) {
            store.putNetworkConfig(next);
        }
    }

    private final class Containers implements TaskExecutor {
        @Override
        public String unavailableReason() {
            return "";
        }

        @Override
        public List<PluginDescription> drivers() {
            return List.of();
        }

        @Override
        public void setOutageListener(Consumer<RuntimeOutage> listener) {
            outageListener = listener;
        }

        @Override
        public void configureNode(NodeAddresses addresses, NetworkAttacher attacher, ManagerConnector connector) {
            throw new UnsupportedOperationException("not called by the agent core");
        }

        @Override
        public void setDependencies(List<Secret> secrets, List<Config> configs) {
            dependencies.clear();
            secrets.forEach(secret -> dependencies.add(secret.getId()));
            configs.forEach(config -> dependencies.add(config.getId()));
        }

        @Override
        public void setNetworkConfig(ClusterNetworkConfig next) {
            networking = next;
            managers.accept(next.managers());
        }

        @Override
        public TaskController controller(Task task) {
            SimulatedController made =
                    new SimulatedController(world, engine, leases, process, random, task, () -> dependencies);
            controllers.put(task.getId(), made);
            return made;
        }

        @Override
        public CompletableFuture<Set<String>> findRunning(Set<String> taskIds) {
            return CompletableFuture.completedFuture(engine.running().stream()
                    .map(container -> container.task.getId())
                    .filter(taskIds::contains)
                    .collect(Collectors.toSet()));
        }

        @Override
        public Runnable logs(Task task, LogSubscriptionOptions options, TaskLogSink sink) {
            sink.onEnd();
            return () -> {};
        }

        @Override
        public void removeAll() {
            throw new UnsupportedOperationException("not called by the agent core");
        }
    }
}
