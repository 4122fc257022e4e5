package io.skep.simulation.cluster;

import com.google.protobuf.Timestamp;
import io.skep.agent.exec.ClusterNetworkConfig;
import io.skep.agent.task.StatusReporter;
import io.skep.simulation.environment.SimulatedProcess;
import io.skep.simulation.environment.ViolationRecorder;
import io.skep.simulation.workload.SimulatedImages;
import io.skep.wire.Config;
import io.skep.wire.ConfigReference;
import io.skep.wire.EncryptionKey;
import io.skep.wire.Secret;
import io.skep.wire.SecretReference;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.TaskStatus;
import java.time.Instant;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The task runner of a third-party agent that keeps no state across restarts. Containers start, fail, hang and stop
 * according to their image name and the seed, and all of them end with the agent process.
 */
final class SimulatedRunner implements InspectableTaskRunner {
    /** Observes the containers that actually run on a node. */
    interface ContainerObserver {
        void assigned(Task task);

        void starts(Task task);

        void ends(String taskId);

        /** A task cannot start, because a secret or config that it uses is not here. */
        void misses(Task task, String dependency);
    }

    private final class Container {
        Task task;
        final StatusReporter reporter;
        TaskState state = TaskState.ASSIGNED;
        boolean stopping;
        boolean underWay;

        Container(Task task, StatusReporter reporter) {
            this.task = task;
            this.reporter = reporter;
        }

        private boolean is(String image) {
            return !isCalm.getAsBoolean()
                    && task.getSpec().getContainer().getImage().startsWith(image);
        }

        private void become(TaskState next, String error) {
            if (next.getNumber() <= state.getNumber()) {
                throw verdict.violation("monotonic task states", task.getId() + " is " + state + ", not " + next);
            }
            boolean ran = isRunning();
            state = next;
            if (!ran && isRunning()) {
                witness.starts(task);
            } else if (ran && !isRunning()) {
                witness.ends(task.getId());
            }
            Instant now = process.instant();
            reporter.report(
                    task.getId(),
                    TaskStatus.newBuilder()
                            .setState(next)
                            .setErr(error)
                            .setTimestamp(Timestamp.newBuilder()
                                    .setSeconds(now.getEpochSecond())
                                    .setNanos(now.getNano()))
                            .build());
        }

        private boolean isRunning() {
            return state == TaskState.STARTING || state == TaskState.RUNNING;
        }

        private boolean isOver() {
            return state.getNumber() > TaskState.RUNNING_VALUE;
        }

        private void later(int millisMax, Runnable what) {
            int bound = is(SimulatedImages.SLOW) ? 20 * millisMax : millisMax;
            underWay = true;
            process.time()
                    .afterNanos(
                            1_000_000L * (1 + random.nextInt(bound)),
                            () -> process.run(() -> {
                                underWay = false;
                                if (containers.get(task.getId()) == this && !isOver()) {
                                    what.run();
                                    advance();
                                }
                            }));
        }

        /** Advances the task toward its desired state. */
        void advance() {
            if (isOver() || underWay) {
                return;
            }
            if (task.getDesiredStateValue() >= TaskState.SHUTDOWN_VALUE) {
                if (!stopping) {
                    stopping = true;
                    later(isRunning() ? 500 : 5, () -> become(TaskState.SHUTDOWN, ""));
                }
                return;
            }
            switch (state) {
                case ASSIGNED -> {
                    if (is(SimulatedImages.REFUSED) && random.nextBoolean()) {
                        become(TaskState.REJECTED, "no such image");
                    } else {
                        become(TaskState.ACCEPTED, "");
                        advance();
                    }
                }
                case ACCEPTED -> {
                    become(TaskState.PREPARING, "");
                    advance();
                }
                case PREPARING -> {
                    if (is(SimulatedImages.HANGING)) {
                        later(2000, () -> {});
                    } else {
                        later(300, () -> {
                            if (task.getDesiredStateValue() < TaskState.SHUTDOWN_VALUE) {
                                become(TaskState.READY, "");
                            }
                        });
                    }
                }
                case READY -> {
                    if (task.getDesiredState() != TaskState.READY) {
                        String missing = missing(task);
                        if (missing != null) {
                            witness.misses(task, missing);
                            become(TaskState.REJECTED, missing + " not found");
                            return;
                        }
                        become(TaskState.STARTING, "");
                        later(200, () -> {
                            if (is(SimulatedImages.BAD)) {
                                become(TaskState.FAILED, "exit 1");
                            } else if (task.getDesiredStateValue() < TaskState.SHUTDOWN_VALUE) {
                                become(TaskState.RUNNING, "");
                            }
                        });
                    }
                }
                case STARTING -> later(50, () -> become(TaskState.RUNNING, ""));
                case RUNNING -> run();
                default -> throw new IllegalStateException("a container cannot be " + state);
            }
        }

        private void run() {
            if (task.getDesiredState() == TaskState.COMPLETE) {
                later(3000, () -> {
                    if (task.getDesiredState() == TaskState.COMPLETE) {
                        become(TaskState.COMPLETE, "");
                    }
                });
            } else if (is(SimulatedImages.FLAKY)) {
                long lifeMillis = 100L + random.nextInt(20_000);
                String id = task.getId();
                process.time()
                        .afterNanos(
                                1_000_000L * lifeMillis,
                                () -> process.run(() -> {
                                    if (containers.get(id) == this
                                            && state == TaskState.RUNNING
                                            && is(SimulatedImages.FLAKY)) {
                                        become(
                                                random.nextInt(4) == 0 ? TaskState.COMPLETE : TaskState.FAILED,
                                                "exit 2");
                                    }
                                }));
            }
        }
    }

    private final SimulatedProcess process;
    private final Random random;
    private final ContainerObserver witness;
    private final ViolationRecorder verdict;
    private final BooleanSupplier isCalm;
    private final Map<String, Container> containers = new LinkedHashMap<>();
    private final Set<String> secrets = new HashSet<>();
    private final Set<String> configs = new HashSet<>();
    private List<EncryptionKey> networkKeys = List.of();

    /**
     * Creates a runner.
     *
     * @param isCalm whether faults have ended, after which no image misbehaves
     */
    SimulatedRunner(
            SimulatedProcess process,
            Random random,
            ContainerObserver witness,
            ViolationRecorder verdict,
            BooleanSupplier isCalm) {
        this.process = process;
        this.random = random;
        this.witness = witness;
        this.verdict = verdict;
        this.isCalm = isCalm;
    }

    @Override
    public String unavailableReason() {
        return "";
    }

    @Override
    public void setDependencies(List<Secret> newSecrets, List<Config> newConfigs) {
        secrets.clear();
        configs.clear();
        newSecrets.forEach(secret -> secrets.add(secret.getId()));
        newConfigs.forEach(config -> configs.add(config.getId()));
    }

    /** Returns the ID of a task's secret or config that this node lacks, or null. */
    private @Nullable String missing(Task task) {
        for (SecretReference reference : task.getSpec().getContainer().getSecretsList()) {
            if (!secrets.contains(reference.getSecretId())) {
                return reference.getSecretId();
            }
        }
        for (ConfigReference reference : task.getSpec().getContainer().getConfigsList()) {
            if (!configs.contains(reference.getConfigId())) {
                return reference.getConfigId();
            }
        }
        return null;
    }

    @Override
    public void assign(Task task, StatusReporter reporter) {
        witness.assigned(task);
        Container known = containers.get(task.getId());
        if (known == null) {
            Container made = new Container(task, reporter);
            containers.put(task.getId(), made);
            int told = task.getStatus().getStateValue();
            if (told > TaskState.RUNNING_VALUE) {
                made.state = task.getStatus().getState();
            } else if (told > TaskState.READY_VALUE) {
                // It ran under the previous agent process and ended with it.
                made.state = task.getStatus().getState();
                made.become(TaskState.FAILED, "container not found");
            } else {
                made.advance();
            }
            return;
        }
        if (task.getDesiredStateValue() < known.task.getDesiredStateValue()) {
            throw verdict.violation("monotonic task states", "the desired state of " + task.getId() + " went back");
        }
        known.task = task;
        known.advance();
    }

    @Override
    public void remove(String taskId) {
        Container known = containers.remove(taskId);
        if (known != null && known.isRunning()) {
            witness.ends(taskId);
        }
    }

    /** Ends all containers with the agent process. */
    @Override
    public void crash() {
        for (Container each : containers.values()) {
            if (each.isRunning()) {
                witness.ends(each.task.getId());
            }
        }
        containers.clear();
    }

    @Override
    public Collection<String> dependencies() {
        Set<String> all = new HashSet<>(secrets);
        all.addAll(configs);
        return all;
    }

    @Override
    public Collection<String> tasks() {
        return containers.keySet();
    }

    @Override
    public void setNetworkConfig(ClusterNetworkConfig networking) {
        networkKeys = networking.keys();
    }

    @Override
    public List<EncryptionKey> networkKeys() {
        return networkKeys;
    }
}
