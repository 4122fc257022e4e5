package io.skep.simulation.cluster;

import io.skep.agent.exec.ClusterNetworkConfig;
import io.skep.agent.task.FileTaskStore;
import io.skep.agent.task.MemoryTaskStore;
import io.skep.agent.task.TaskStore;
import io.skep.linux.AtomicFiles;
import io.skep.simulation.environment.SimulatedHost;
import io.skep.simulation.invariants.VolumePredicates;
import io.skep.simulation.workload.SimulatedImages;
import io.skep.wire.Task;
import io.skep.wire.TaskStatus;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The containers and stored tasks of a node. Both survive a daemon restart, so that the {@link TaskManager} has to
 * recover them; a power failure kills the containers.
 */
final class SimulatedEngine {
    static final int KILLED = 137;

    /** The exit code that stands for the shutdown of the host. */
    static final int HOST_SHUTDOWN = -1;

    /** One container, from its creation to its removal. */
    final class Container {
        final Task task;
        boolean started;

        /** Null until the container has exited. */
        @Nullable
        Integer exitCode;

        /** Called when the container exits. */
        Runnable waiter = () -> {};

        /** When the watchdog kills it, if it writes to a shared volume. */
        long leaseEndNanos;

        private Container(Task task) {
            this.task = task;
        }

        boolean isRunning() {
            return started && exitCode == null;
        }

        void start() {
            if (!everStarted.add(task.getId())) {
                throw world.verdict()
                        .violation(CheckedTaskManager.RULE, "task " + task.getId() + " is started a second time");
            }
            started = true;
            witness.starts(task);
            if (task.hasJobIteration()) {
                after(
                        random.nextInt(3000),
                        () -> exit(is(task, SimulatedImages.FLAKY) && random.nextBoolean() ? 2 : 0));
            } else if (is(task, SimulatedImages.FLAKY)) {
                after(100 + random.nextInt(random.nextBoolean() ? 3000 : 20_000), () -> {
                    if (is(task, SimulatedImages.FLAKY)) {
                        exit(random.nextInt(4) == 0 ? 0 : 2);
                    }
                });
            }
        }

        /** Extends the lease, or revokes it with 0. The watchdog checks once a second, even without a daemon. */
        void leaseUntil(long endNanos) {
            leaseEndNanos = endNanos == 0 ? 0 : Math.max(leaseEndNanos, endNanos);
            after(Math.max(0, leaseEndNanos - world.time().nanos()) / 1_000_000 + WATCHDOG_MILLIS, () -> {
                if (world.time().nanos() >= leaseEndNanos) {
                    exit(KILLED);
                }
            });
        }

        /** Confirms that it no longer writes to its shared volumes, unless its host has lost power. */
        void confirmExit() {
            if (host.up) {
                world.volumes().unmarkWriter(VolumePredicates.writtenShared(task), task.getId());
            }
        }

        void exit(int code) {
            if (isRunning()) {
                exitCode = code;
                confirmExit();
                witness.ends(task.getId());
                waiter.run();
            }
        }
    }

    private static final long WATCHDOG_MILLIS = 1000;
    private static final Path MEMORY = Path.of("/dev/shm");

    private final SimulatedCluster world;
    private final SimulatedHost host;
    private final Random random;
    private final SimulatedRunner.ContainerObserver witness;
    private final Map<String, Container> containers = new LinkedHashMap<>();
    private final Set<String> everStarted = new HashSet<>();
    private final TaskStore memory = new MemoryTaskStore();
    private @Nullable Path directory;
    private @Nullable FileTaskStore files;

    /** The status that the daemon last stored for each task. */
    final Map<String, TaskStatus> stored = new LinkedHashMap<>();

    @Nullable
    ClusterNetworkConfig networking;

    SimulatedEngine(
            SimulatedCluster world, SimulatedHost host, Random random, SimulatedRunner.ContainerObserver witness) {
        this.world = world;
        this.host = host;
        this.random = random;
        this.witness = witness;
    }

    /** Returns whether a task has the faulty behaviour of an image; always false once faults have ended. */
    boolean is(Task task, String image) {
        return !world.faultsEnded() && task.getSpec().getContainer().getImage().startsWith(image);
    }

    private void after(long millis, Runnable what) {
        world.time().afterNanos(1_000_000 * millis, what);
    }

    @Nullable
    Container container(String taskId) {
        return containers.get(taskId);
    }

    Set<String> ids() {
        return containers.keySet();
    }

    List<Container> running() {
        return containers.values().stream().filter(Container::isRunning).toList();
    }

    boolean wasStarted(String taskId) {
        return everStarted.contains(taskId);
    }

    void create(Task task) {
        containers.computeIfAbsent(task.getId(), id -> new Container(task));
    }

    void remove(String taskId) {
        containers.remove(taskId);
    }

    void exitAll(int code) {
        running().forEach(container -> container.exit(code));
    }

    /** Opens the store for the next daemon process. */
    TaskStore openStore() {
        if (!world.mix().files) {
            return memory;
        }
        try {
            closeStore();
            if (directory == null) {
                // Forcing files to a real disk would take longer than the rest of the run.
                directory = Files.isWritable(MEMORY)
                        ? Files.createTempDirectory(MEMORY, "skep-simulation")
                        : Files.createTempDirectory("skep-simulation");
            }
            files = new FileTaskStore(directory);
            return files;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void closeStore() throws IOException {
        if (files != null) {
            files.close();
            files = null;
        }
    }

    /** Deletes the task store's files. */
    void discard() {
        try {
            closeStore();
            if (directory != null) {
                AtomicFiles.deleteTree(directory);
                directory = null;
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
