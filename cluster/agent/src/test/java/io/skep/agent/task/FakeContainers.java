package io.skep.agent.task;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.agent.BaseTestExecutor;
import io.skep.agent.VirtualTime;
import io.skep.agent.exec.ClusterNetworkConfig;
import io.skep.agent.exec.TaskController;
import io.skep.agent.exec.TaskExecutor;
import io.skep.agent.exec.TaskFailure;
import io.skep.agent.exec.TaskOperation;
import io.skep.wire.Config;
import io.skep.wire.ContainerStatus;
import io.skep.wire.Secret;
import io.skep.wire.Task;
import io.skep.wire.TaskStatus;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Fake containers that outlive agents. {@link #executor} creates the executor for one agent; its operations take time,
 * fail and ignore cancellation as configured by {@link #faults}.
 */
final class FakeContainers {
    /** The probability of each fault per operation, in percent. */
    record Faults(int temporary, int fatal, int ignoresCancel, int hangs, Duration longest) {
        static final Faults NONE = new Faults(0, 0, 0, 0, Duration.ofMillis(100));
    }

    /** The container of one task. */
    static final class Container {
        private boolean running;
        private int starts;
        private @Nullable Integer exitCode;
        private final List<CompletableFuture<Void>> waiters = new ArrayList<>();

        boolean running() {
            return running;
        }

        int starts() {
            return starts;
        }
    }

    private final VirtualTime time;
    private final Random random;
    private final Map<String, Container> containers = new LinkedHashMap<>();
    private final List<String> calls = new ArrayList<>();
    private Faults faults = Faults.NONE;
    private boolean cleaningUp;
    private int generation;

    FakeContainers(VirtualTime time, long seed) {
        this.time = time;
        this.random = new Random(seed);
    }

    void cleaningUp(boolean next) {
        cleaningUp = next;
    }

    void faults(Faults next) {
        faults = next;
    }

    Map<String, Container> containers() {
        return containers;
    }

    Container container(String taskId) {
        Container container = containers.get(taskId);
        assertThat(container).as("container of " + taskId).isNotNull();
        if (container == null) {
            throw new AssertionError(taskId);
        }
        return container;
    }

    /** Returns the controller calls so far, each as "operation task". */
    List<String> calls() {
        return calls;
    }

    /** Simulates the exit of a container. */
    void exit(String taskId, int code) {
        Container container = containers.get(taskId);
        if (container != null && container.running) {
            end(container, code);
        }
    }

    /** Creates the executor for a restarted agent. The previous agent's operations never complete. */
    TaskExecutor executor() {
        generation++;
        return new FakeExecutor(generation);
    }

    private void end(Container container, int code) {
        container.running = false;
        container.exitCode = code;
        List<CompletableFuture<Void>> waiters = List.copyOf(container.waiters);
        container.waiters.clear();
        waiters.forEach(waiter -> complete(waiter, code));
    }

    private static void complete(CompletableFuture<Void> waiter, int code) {
        if (code == 0) {
            waiter.complete(null);
        } else {
            waiter.completeExceptionally(TaskFailure.exited(code, ""));
        }
    }

    private boolean happens(int percent) {
        return random.nextInt(100) < percent;
    }

    private final class FakeExecutor extends BaseTestExecutor {
        private final int own;
        private final Set<String> dependencies = new LinkedHashSet<>();

        FakeExecutor(int own) {
            this.own = own;
        }

        @Override
        public void setNetworkConfig(ClusterNetworkConfig networking) {
            calls.add("networking by port " + networking.dataPort());
        }

        @Override
        public void setDependencies(List<Secret> secrets, List<Config> configs) {
            dependencies.clear();
            secrets.forEach(secret -> dependencies.add(secret.getId()));
            configs.forEach(config -> dependencies.add(config.getId()));
        }

        @Override
        public CompletableFuture<Set<String>> findRunning(Set<String> taskIds) {
            return CompletableFuture.completedFuture(taskIds.stream()
                    .filter(id -> containers.containsKey(id) && container(id).running())
                    .collect(Collectors.toSet()));
        }

        @Override
        public TaskController controller(Task task) throws TaskFailure {
            if (task.getServiceId().equals("refused")) {
                throw TaskFailure.fatal("not on this node");
            }
            return new FakeController(this, task);
        }
    }

    private final class FakeController implements TaskController {
        private final FakeExecutor executor;
        private final Task task;
        private @Nullable FakeOperation running;

        FakeController(FakeExecutor executor, Task task) {
            this.executor = executor;
            this.task = task;
        }

        @Override
        public boolean isCleaningUp() {
            return cleaningUp;
        }

        @Override
        public TaskOperation prepare() {
            called("prepare");
            for (var secret : task.getSpec().getContainer().getSecretsList()) {
                assertThat(executor.dependencies).contains(secret.getSecretId());
            }
            for (var config : task.getSpec().getContainer().getConfigsList()) {
                assertThat(executor.dependencies).contains(config.getConfigId());
            }
            return after(true, () -> containers.putIfAbsent(task.getId(), new Container()));
        }

        @Override
        public TaskOperation start() {
            called("start");
            return after(true, () -> {
                Container container = container(task.getId());
                if (!container.running && container.exitCode == null) {
                    container.running = true;
                    container.starts++;
                }
            });
        }

        @Override
        public TaskOperation await() {
            called("await");
            Container container = containers.get(task.getId());
            if (container == null) {
                return TaskOperation.failed(TaskFailure.fatal("no such container"));
            }
            CompletableFuture<Void> ended = new CompletableFuture<>();
            if (container.exitCode != null) {
                complete(ended, container.exitCode);
            } else {
                container.waiters.add(ended);
            }
            return new FakeOperation(ended, false, () -> {
                ended.completeExceptionally(new InterruptedException("cancelled"));
            });
        }

        @Override
        public TaskOperation shutdown() {
            called("shutdown");
            return after(true, this::kill);
        }

        @Override
        public TaskOperation terminate() {
            called("terminate");
            return after(false, this::kill);
        }

        private void kill() {
            Container container = containers.get(task.getId());
            if (container != null && container.running) {
                end(container, 137);
            }
        }

        @Override
        public TaskOperation remove() {
            called("remove");
            return after(true, () -> {
                Container container = containers.get(task.getId());
                assertThat(container == null || !container.running)
                        .as("stopped")
                        .isTrue();
                containers.remove(task.getId());
            });
        }

        @Override
        public void populateStatus(TaskStatus.Builder status) {
            status.setContainer(ContainerStatus.newBuilder().setContainerId("container of " + task.getId()));
        }

        private void called(String operation) {
            assertThat(executor.own)
                    .as("agents are gone when the next is there")
                    .isEqualTo(generation);
            assertThat(running == null
                            || running.completion().toCompletableFuture().isDone()
                            || running.deaf)
                    .as("one operation at a time; asked for " + operation + " of " + task.getId())
                    .isTrue();
            calls.add(operation + " " + task.getId());
        }

        /** Returns an operation that applies the effect after a delay, or fails. */
        private TaskOperation after(boolean mayBreak, Runnable effect) {
            CompletableFuture<Void> ended = new CompletableFuture<>();
            boolean deaf = happens(faults.ignoresCancel);
            FakeOperation begun = new FakeOperation(ended, deaf, () -> {
                if (!deaf) {
                    ended.completeExceptionally(new InterruptedException("cancelled"));
                }
            });
            running = begun;
            if (happens(faults.hangs)) {
                return begun;
            }
            boolean temporary = happens(faults.temporary);
            boolean fatal = mayBreak && happens(faults.fatal);
            time.after(Duration.ofNanos(1 + random.nextLong(faults.longest.toNanos())), () -> {
                if (ended.isDone() || executor.own != generation) {
                    return;
                }
                if (temporary) {
                    ended.completeExceptionally(TaskFailure.temporary("not now"));
                } else if (fatal) {
                    ended.completeExceptionally(TaskFailure.fatal("broken"));
                } else {
                    effect.run();
                    ended.complete(null);
                }
            });
            return begun;
        }
    }

    private record FakeOperation(CompletableFuture<Void> completion, boolean deaf, Runnable cancelling)
            implements TaskOperation {
        @Override
        public void cancel() {
            cancelling.run();
        }
    }
}
