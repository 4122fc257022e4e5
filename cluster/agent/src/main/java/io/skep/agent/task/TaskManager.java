package io.skep.agent.task;

import io.skep.agent.exec.ClusterNetworkConfig;
import io.skep.agent.exec.TaskExecutor;
import io.skep.agent.exec.TaskLogSink;
import io.skep.agent.exec.VolumeOperator;
import io.skep.wire.Config;
import io.skep.wire.ConfigReference;
import io.skep.wire.ContainerSpec;
import io.skep.wire.LogSelector;
import io.skep.wire.LogSubscriptionOptions;
import io.skep.wire.NodeDescription;
import io.skep.wire.ResourceReference;
import io.skep.wire.Secret;
import io.skep.wire.SecretReference;
import io.skep.wire.Task;
import io.skep.wire.VolumeClaim;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the tasks of a node: drives each one toward its desired state through its {@code TaskController}.
 *
 * <p>A task's state is saved in the {@link TaskStore} before it is reported and before the corresponding operation
 * starts. A restarted agent therefore resumes where the last one stopped, even without a manager: it waits for a
 * running task instead of starting it again. The local status of a task takes precedence; the manager's status is used
 * only for unknown tasks.
 *
 * <p>A task that is no longer assigned is stopped, removed and only then deleted from the store. This is retried until
 * it succeeds.
 *
 * <p>Confined to the serial executor. Bounded by the assigned tasks: each has at most one operation and two timers.
 */
public final class TaskManager implements TaskRunner {
    private static final Logger LOG = LoggerFactory.getLogger(TaskManager.class);

    private final TaskExecutor executor;
    private final TaskStore store;
    private final InstantSource clock;
    private final Map<String, ManagedTask> tasks = new LinkedHashMap<>();
    private final List<LocalLogSubscription> readings = new ArrayList<>();
    private final TaskRecovery recovery;
    private Set<String> secretIds = new LinkedHashSet<>();
    private Set<String> configIds = new LinkedHashSet<>();
    private @Nullable ScheduledExecutorService serial;

    /**
     * Creates a task manager that is idle until {@link #start}.
     *
     * @param clock provides status timestamps
     */
    public TaskManager(TaskExecutor executor, TaskStore store, InstantSource clock) {
        this.executor = executor;
        this.store = store;
        this.clock = clock;
        this.recovery = new TaskRecovery(executor, this::submit, (step, after) -> {
            var _ = schedule(step, after);
        });
    }

    @Override
    public String unavailableReason() {
        return executor.unavailableReason();
    }

    @Override
    public void start(ScheduledExecutorService serial) {
        this.serial = serial;
        ClusterNetworkConfig networking = store.networkConfig();
        if (networking != null) {
            // The configuration is synced to disk in the first session, so this node may have had tasks.
            recovery.begin();
            executor.setNetworkConfig(networking);
        }
        for (Task task : store.load()) {
            tasks.put(task.getId(), ManagedTask.resumed(this, task));
            recovery.note(task);
        }
        tasks.values().forEach(ManagedTask::advance);
        executor.setOutageListener(
                outage -> submit(() -> List.copyOf(tasks.values()).forEach(task -> task.onOutage(outage))));
    }

    @Override
    public void describeRecovery(NodeDescription.Builder description) {
        recovery.describe(description);
    }

    @Override
    public void setRecoveryListener(Runnable listener) {
        recovery.setListener(listener);
    }

    @Override
    public VolumeOperator volumeOperator() {
        return executor.volumeOperator();
    }

    @Override
    public void setDependencies(List<Secret> secrets, List<Config> configs) {
        executor.setDependencies(secrets, configs);
        secretIds = new LinkedHashSet<>();
        secrets.forEach(secret -> secretIds.add(secret.getId()));
        configIds = new LinkedHashSet<>();
        configs.forEach(config -> configIds.add(config.getId()));
        tasks.values().forEach(ManagedTask::dependenciesChanged);
    }

    @Override
    public void setNetworkConfig(ClusterNetworkConfig networking) {
        if (!networking.equals(store.networkConfig())) {
            store.putNetworkConfig(networking);
            executor.setNetworkConfig(networking);
        }
    }

    @Override
    public void assign(Task task, StatusReporter reporter) {
        ManagedTask known = tasks.get(task.getId());
        if (known == null) {
            known = ManagedTask.assigned(this, task);
            tasks.put(task.getId(), known);
            readings.removeIf(LocalLogSubscription::isClosed);
            readings.forEach(reading -> reading.onAssigned(task));
        }
        recovery.note(task);
        known.assign(task, reporter);
    }

    @Override
    public void remove(String taskId) {
        ManagedTask task = tasks.get(taskId);
        if (task != null) {
            task.remove();
        }
    }

    @Override
    public void retain(Set<String> taskIds) {
        recovery.onCompleteAssignment();
        for (ManagedTask task : List.copyOf(tasks.values())) {
            if (!taskIds.contains(task.id())) {
                task.remove();
            }
        }
    }

    @Override
    public Runnable logs(LogSelector selector, LogSubscriptionOptions options, TaskLogSink sink) {
        LocalLogSubscription reading = new LocalLogSubscription(this, selector, options, sink);
        readings.removeIf(LocalLogSubscription::isClosed);
        readings.add(reading);
        reading.start(tasks.values().stream().map(ManagedTask::task).toList());
        return reading::close;
    }

    TaskExecutor executor() {
        return executor;
    }

    TaskStore store() {
        return store;
    }

    TaskRecovery recovery() {
        return recovery;
    }

    InstantSource clock() {
        return clock;
    }

    void forget(String taskId) {
        tasks.remove(taskId);
        store.remove(taskId);
    }

    /**
     * Returns whether a task that is stopping still writes to one of a task's pinned volumes. The scheduler waits for
     * such writers too, but not for those that it has marked as orphaned or rejected.
     */
    boolean hasOutgoingWriter(Task task) {
        for (VolumeClaim claim : task.getVolumeClaimsList()) {
            for (ManagedTask other : tasks.values()) {
                if (other.isStopping()
                        && other.task().getVolumeClaimsList().stream()
                                .anyMatch(held ->
                                        held.getWriter() && held.getName().equals(claim.getName()))) {
                    return true;
                }
            }
        }
        return false;
    }

    /** Returns the name of a missing secret or config of a task, or null. */
    @Nullable
    String missingDependency(Task task) {
        ContainerSpec container = task.getSpec().getContainer();
        for (SecretReference secret : container.getSecretsList()) {
            if (lacksSecret(secret.getSecretId(), task)) {
                return "secret " + secret.getSecretName();
            }
        }
        for (ConfigReference config : container.getConfigsList()) {
            if (!configIds.contains(config.getConfigId())) {
                return "config " + config.getConfigName();
            }
        }
        for (ResourceReference reference : task.getSpec().getResourceReferencesList()) {
            boolean lacks = switch (reference.getResourceType()) {
                case SECRET -> lacksSecret(reference.getResourceId(), task);
                case CONFIG -> !configIds.contains(reference.getResourceId());
                case TASK, VOLUME, UNRECOGNIZED -> false;
            };
            if (lacks) {
                return "resource " + reference.getResourceId();
            }
        }
        return null;
    }

    /** A secret from a secret driver may have a task-specific copy. */
    private boolean lacksSecret(String secretId, Task task) {
        return !secretIds.contains(secretId) && !secretIds.contains(secretId + "." + task.getId());
    }

    Future<?> schedule(Runnable step, Duration after) {
        return serial().schedule(() -> guarded(step), after.toNanos(), TimeUnit.NANOSECONDS);
    }

    /** Submits a step to the executor, from any thread. */
    void submit(Runnable step) {
        try {
            serial().execute(() -> guarded(step));
        } catch (RejectedExecutionException e) {
            LOG.debug("agent: stopped, tasks resume at the next start");
        }
    }

    private static void guarded(Runnable step) {
        try {
            step.run();
        } catch (RuntimeException e) {
            LOG.error("agent: internal error while advancing a task", e);
            throw e;
        }
    }

    private ScheduledExecutorService serial() {
        if (serial == null) {
            throw new IllegalStateException("the task manager has not been started");
        }
        return serial;
    }
}
