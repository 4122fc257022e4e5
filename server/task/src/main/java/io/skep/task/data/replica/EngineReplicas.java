package io.skep.task.data.replica;

import io.skep.agent.exec.VolumeOperator.Context;
import io.skep.agent.exec.VolumeOperator.Execution;
import io.skep.agent.volume.ReplicaController;
import io.skep.agent.volume.ReplicaShutdown;
import io.skep.engine.container.Containers;
import io.skep.engine.replica.DrbdHost;
import io.skep.engine.replica.DrbdResource;
import io.skep.engine.replica.DrbdStatus;
import io.skep.engine.volume.ReplicaData;
import io.skep.engine.volume.Volumes;
import io.skep.linux.AtomicFiles;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.ReplicaEncryption;
import io.skep.wire.ReplicaOrder;
import io.skep.wire.ReplicaOrder.Role;
import io.skep.wire.ReplicaPair;
import io.skep.wire.ReplicaReport;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeReport;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the operations on this node's replicas, each on a platform thread of its own. They wait for no other kind of
 * volume operation, because one of those may be stuck on the frozen volume that they have to release.
 */
public final class EngineReplicas {
    private static final Logger LOG = LoggerFactory.getLogger(EngineReplicas.class);
    private static final Duration STEP_PERIOD = Duration.ofMillis(500);
    private static final Duration RETRY_PERIOD = Duration.ofSeconds(5);
    private static final Duration RESPONSE_WAIT = Duration.ofSeconds(3);
    private static final Duration SHUTDOWN_WAIT = Duration.ofSeconds(30);

    private final DrbdHost host;
    private final Supplier<Volumes> volumes;
    private final Supplier<Containers> containers;
    private final ReplicaEncryption encryption = new ReplicaEncryption(NetworkNamespace.ofProcess());
    private final Map<String, ReentrantLock> locks = new ConcurrentHashMap<>();
    private final Set<Run> runs = ConcurrentHashMap.newKeySet();
    private final ReplicationProbe probe;

    /** Null until the host begins to shut down. */
    private volatile @Nullable Long shutdownNanos;

    /** The containers have stopped. */
    private volatile boolean shuttingDown;

    public EngineReplicas(
            Path volumesDirectory, Path execRoot, Supplier<Volumes> volumes, Supplier<Containers> containers) {
        this.host = new DrbdHost(volumesDirectory.resolve(ReplicaData.DIRECTORY), execRoot.resolve("drbd"));
        this.volumes = volumes;
        this.probe = new ReplicationProbe(host, volumesDirectory);
        this.containers = containers;
    }

    public ReplicationProbe probe() {
        return probe;
    }

    public static boolean isConversion(VolumeOperation operation) {
        return operation.getReplica().getRole() == Role.CONVERT
                || operation.getReplica().getRole() == Role.REVERT;
    }

    EngineReplica open(VolumeOperation operation) throws IOException {
        ReplicaPair pair = operation.getReplica().getPair();
        return new EngineReplica(
                host.resource(pair.getId(), pair.getNumber()),
                operation.getVolumes(0).getName(),
                operation.getReplica(),
                volumes.get(),
                containers.get(),
                encryption);
    }

    /** Waits until a replica's earlier operation has ended. The caller unlocks. */
    Lock lock(String id) throws InterruptedException {
        ReentrantLock lock = locks.computeIfAbsent(id, _ -> new ReentrantLock());
        lock.lockInterruptibly();
        return lock;
    }

    public Execution start(VolumeOperation operation, Context context) {
        Run run = new Run(operation, context);
        runs.add(run);
        run.thread.start();
        return run;
    }

    /** Returns when no replica needs the containers to keep running; see {@link ReplicaShutdown}. */
    public void prepareShutdown() throws InterruptedException {
        long now = System.nanoTime();
        shutdownNanos = now;
        runs.forEach(run -> run.news.release());
        for (Run run : runs) {
            var _ = run.prepared.await(
                    now + ReplicaShutdown.WAIT_MAX.toNanos() - System.nanoTime(), TimeUnit.NANOSECONDS);
        }
    }

    /** Fails the writes of frozen volumes, whose containers could not stop otherwise. */
    public void abortFrozenWrites() {
        forEachActive(resource -> {
            DrbdStatus status = resource.status();
            if (status != null && status.suspended()) {
                resource.abortWrites();
            }
        });
    }

    /** Takes all replicas down while the network still works, and lets their standbys take over. */
    public void shutDown() throws InterruptedException {
        shuttingDown = true;
        runs.forEach(run -> run.news.release());
        long deadline =
                System.nanoTime() + ReplicaShutdown.WAIT_MAX.plus(SHUTDOWN_WAIT).toNanos();
        for (Run run : runs) {
            var _ = run.thread.join(Duration.ofNanos(deadline - System.nanoTime()));
        }
        takeAllDown();
    }

    /** Takes down the replicas that have no operation. Their files stay. */
    public void takeAllDown() {
        forEachActive(resource -> {
            ReentrantLock lock =
                    locks.computeIfAbsent(String.valueOf(resource.directory().getFileName()), _ -> new ReentrantLock());
            if (lock.tryLock(RETRY_PERIOD.toMillis(), TimeUnit.MILLISECONDS)) {
                try {
                    new EngineReplica(
                                    resource,
                                    "",
                                    ReplicaOrder.getDefaultInstance(),
                                    volumes.get(),
                                    containers.get(),
                                    encryption)
                            .down();
                } finally {
                    lock.unlock();
                }
            }
        });
    }

    private interface Change {
        void apply(DrbdResource resource) throws IOException, InterruptedException;
    }

    private void forEachActive(Change change) {
        try {
            for (DrbdResource resource : host.active()) {
                try {
                    change.apply(resource);
                } catch (IOException e) {
                    LOG.warn("volume: failed to stop the replica in {}: {}", resource.directory(), e.getMessage());
                }
            }
        } catch (IOException e) {
            LOG.warn("volume: failed to list the replicas: {}", e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private final class Run implements Execution {
        private final Context context;
        private final Thread thread =
                Thread.ofPlatform().daemon().name("replica").unstarted(this::run);
        private final Semaphore news = new Semaphore(0);
        private final CountDownLatch prepared = new CountDownLatch(1);
        private volatile VolumeOperation operation;
        private volatile boolean cancelled;
        private String logged = "";

        Run(VolumeOperation operation, Context context) {
            this.operation = operation;
            this.context = context;
        }

        @Override
        public void cancel() {
            cancelled = true;
            thread.interrupt();
        }

        @Override
        public void update(VolumeOperation next) {
            operation = next;
            news.release();
        }

        private void run() {
            try {
                Lock lock = lock(operation.getReplica().getPair().getId());
                try {
                    while (!cancelled && !attempt() && !shuttingDown) {
                        if (shutdownNanos != null) {
                            prepared.countDown();
                        }
                        var _ = news.tryAcquire(RETRY_PERIOD.toMillis(), TimeUnit.MILLISECONDS);
                    }
                } finally {
                    lock.unlock();
                }
            } catch (InterruptedException e) {
                LOG.debug("volume: operation cancelled: operation.id={}", operation.getId());
            } finally {
                runs.remove(this);
                prepared.countDown();
            }
        }

        /** Returns whether the operation has ended. */
        private boolean attempt() throws InterruptedException {
            try {
                EngineReplica replica = open(operation);
                Role role = operation.getReplica().getRole();
                if (role == Role.PRIMARY || role == Role.STANDBY) {
                    control(replica);
                } else {
                    retire(replica, role);
                }
                return true;
            } catch (IOException | RuntimeException e) {
                log(String.valueOf(e.getMessage()));
                return false;
            }
        }

        private void control(EngineReplica replica) throws IOException, InterruptedException {
            ReplicaController controller = new ReplicaController(
                    replica, this::report, operation.getVolumes(0).getGeneration());
            long startNanos = System.nanoTime();
            ReplicaShutdown shutdown = new ReplicaShutdown(replica, this::report);
            while (!cancelled && staysUp(shutdown)) {
                news.drainPermits();
                ReplicaOrder order = operation.getReplica();
                replica.update(order);
                if (shutdownNanos == null || ReplicaShutdown.follows(order)) {
                    controller.step(order, Instant.EPOCH.plusNanos(System.nanoTime() - startNanos));
                }
                var _ = news.tryAcquire(STEP_PERIOD.toMillis(), TimeUnit.MILLISECONDS);
            }
            if (shuttingDown) {
                controller.shutDown(operation.getReplica());
            }
        }

        private boolean staysUp(ReplicaShutdown shutdown) throws IOException {
            Long since = shutdownNanos;
            if (since == null) {
                return !shuttingDown;
            }
            Duration elapsed = Duration.ofNanos(System.nanoTime() - since);
            if (shuttingDown) {
                return shutdown.delaysReplica(operation.getReplica(), elapsed);
            }
            if (prepared.getCount() > 0 && !shutdown.delaysContainers(operation.getReplica(), elapsed)) {
                prepared.countDown();
            }
            return true;
        }

        private boolean report(ReplicaReport report, String error) {
            if (cancelled) {
                return false;
            }
            log(error);
            return context.report(VolumeReport.newBuilder()
                            .setState(VolumeReport.State.READY)
                            .setError(error)
                            .setReplica(report)
                            .build())
                    .completeOnTimeout(false, RESPONSE_WAIT.toMillis(), TimeUnit.MILLISECONDS)
                    .join();
        }

        private void retire(EngineReplica replica, Role role) throws IOException {
            Path copy = ReplicaConverter.exported(
                    replica.resource(), operation.getReplica().getPair());
            String name = operation.getVolumes(0).getName();
            if (role == Role.INSTALL && Files.exists(copy)) {
                volumes.get().replicas().install(name, operation.getReplica().getLabelsMap(), copy);
            }
            // In this order, a task never finds the volume missing.
            replica.down();
            if (role == Role.INSTALL && volumes.get().find(name) == null) {
                throw new IOException("the copy of its replica is missing, so the replica stays");
            } else if (role == Role.INSTALL || role == Role.DELETE) {
                AtomicFiles.deleteTree(replica.resource().directory());
                var _ = context.report(VolumeReport.newBuilder()
                        .setState(VolumeReport.State.SUCCEEDED)
                        .build());
            }
        }

        private void log(String error) {
            if (!error.isEmpty() && !error.equals(logged) && !cancelled) {
                LOG.warn(
                        "volume: replication failed: volume.name={}: {}",
                        operation.getVolumes(0).getName(),
                        error);
            }
            logged = error;
        }
    }
}
