package io.skep.task;

import io.skep.agent.exec.TaskFailure;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.common.EngineException;
import io.skep.engine.container.Container;
import io.skep.engine.container.Containers;
import io.skep.engine.gate.StartRefusal;
import io.skep.engine.record.CreateContainer;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.Mount;
import io.skep.engine.record.TaskOrigin;
import io.skep.task.container.TaskContainer;
import io.skep.task.container.TaskNetworkMode;
import io.skep.task.container.TaskVolumes;
import io.skep.task.data.lease.SharedVolumeAccess;
import io.skep.task.observer.StorageWatch;
import io.skep.wire.Task;
import java.io.IOException;
import java.util.List;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Provides all that a task's container needs to be created and started: its data, image, files and networks. */
final class TaskPreparer {
    private static final Logger LOG = LoggerFactory.getLogger(TaskPreparer.class);

    /** Starts the process of a container for which everything is in place. */
    interface Launch {
        void run(Container container) throws TaskFailure;
    }

    private final EngineExecutor executor;
    private final Supplier<Task> latest;
    private final StorageWatch storage;

    /** Whether the image was pulled. A task that then waits for a volume does not pull it every second. */
    private volatile boolean pulled;

    private volatile String pullFailure = "";

    /** @param latest the task, which the managers may change during a step */
    TaskPreparer(EngineExecutor executor, Supplier<Task> latest, StorageWatch storage) {
        this.executor = executor;
        this.latest = latest;
        this.storage = storage;
    }

    private Task task() {
        return latest.get();
    }

    Container create(Cancellation cancellation) throws TaskFailure, IOException, InterruptedException {
        if (executor.containers().isShuttingDown()) {
            throw TaskFailure.temporary("the host is shutting down");
        }
        TaskContainer wanted = TaskContainer.of(task(), executor.node());
        CreateContainer create = SharedVolumeAccess.withLabels(wanted.create(), task());
        requireMountSources(create.getHostConfig(), cancellation);
        executor.sourceLeases().admit(task());
        executor.volumes().require(task());
        executor.volumes()
                .requireNoneInDocker(
                        task(), create.getHostConfig(), executor.node().hostname());
        executor.certificates().write(task());
        if (!pulled) {
            pullFailure = pull(wanted, cancellation);
            pulled = true;
        }
        cancellation.check();
        String failure = pullFailure;
        create = TaskNetworkMode.apply(create, task(), TaskNetworkMode.provider(executor.containers(), task()));
        // Check the volumes again, because a pull can take minutes.
        executor.volumes().require(task());
        // Before the container is created, which fills an empty volume from the image.
        cancellation.interruptibly(_ -> executor.sharedVolumes().acquire(task()));
        create = executor.certificates().addTo(create, task());
        List<Mount> files = executor.files().write(task(), executor.node());
        if (!files.isEmpty()) {
            CreateContainer.Builder more = create.toBuilder();
            more.getHostConfigBuilder().addAllMounts(files);
            create = more.build();
        }
        try (var _ = executor.containers().startLimit().acquire()) {
            cancellation.check();
            CreateContainer complete = create.toBuilder()
                    .setOrigin(TaskOrigin.newBuilder()
                            .putAllServiceLabels(task().getServiceAnnotations().getLabelsMap())
                            .setSpecVersion(task().getSpecVersion().getIndex()))
                    .build();
            return executor.volumes()
                    .createContainer(
                            task(),
                            complete,
                            request -> executor.networks()
                                    .create(task(), () -> executor.containers().create(wanted.name(), request, "")));
        } catch (EngineException e) {
            if (e.kind() == EngineException.Kind.NOT_FOUND && !failure.isEmpty()) {
                throw TaskFailure.fatal(e.text() + " (" + failure + ")");
            }
            throw e;
        }
    }

    /** Writes the shipped directories of a container that has not started yet. */
    void writeTrees(Container found, Cancellation cancellation) throws TaskFailure, IOException, InterruptedException {
        writeTrees(cancellation, _ -> executor.trees().prepare(task(), found));
    }

    /** @param again after a {@link UserStop} */
    void start(Container found, Cancellation cancellation, boolean again, Launch launch)
            throws TaskFailure, IOException, InterruptedException {
        TaskNetworkMode.requireRunning(task(), TaskNetworkMode.provider(executor.containers(), task()));
        // A user who has stopped the container may have emptied its directories on purpose.
        if (!again) {
            requireMountSources(found.record().getHostConfig(), cancellation);
        }
        executor.certificates().write(task());
        executor.sourceLeases().admit(task());
        executor.volumes().mark(task());
        cancellation.interruptibly(_ -> executor.sharedVolumes().acquire(task()));
        writeTrees(cancellation, _ -> executor.trees().beforeStart(task(), found));
        executor.volumes().requireAdmissible(found);
        try (var _ = executor.containers().startLimit().acquire()) {
            cancellation.check();
            executor.files().write(task(), executor.node());
            executor.networkConfigurer().apply();
            executor.networks().ensure(task());
            launch.run(found);
            executor.sourceLeases().afterStart();
        } catch (EngineException e) {
            // Another writer may have started since the checks, and the provider may have stopped.
            StartRefusal refusal = StartRefusal.causing(e);
            if (refusal != null) {
                throw TaskVolumes.waiting(refusal);
            }
            TaskNetworkMode.requireRunning(task(), TaskNetworkMode.provider(executor.containers(), task()));
            throw e;
        }
    }

    private static void writeTrees(Cancellation cancellation, Cancellation.Work work)
            throws TaskFailure, IOException, InterruptedException {
        try {
            cancellation.interruptibly(work);
        } catch (InterruptedException e) {
            cancellation.check();
            throw e;
        }
    }

    /**
     * Checks the mount sources. This runs first, so that a task that waits for days causes no registry requests or disk
     * writes.
     */
    private void requireMountSources(HostConfig host, Cancellation cancellation)
            throws TaskFailure, IOException, InterruptedException {
        Containers containers = executor.containers();
        try {
            cancellation.interruptibly(now -> containers.requireMountSources(host));
            cancellation.interruptibly(_ -> storage.requireData(task()));
        } catch (InterruptedException e) {
            cancellation.check();
            throw e;
        } catch (EngineException e) {
            cancellation.check();
            if (e.kind() == EngineException.Kind.UNAVAILABLE) {
                throw TaskFailure.waiting(WaitingReason.MOUNT_UNAVAILABLE, "waits: " + e.text());
            }
            throw e;
        }
    }

    /**
     * Pulls the image, and returns the error or an empty string. A failure is not fatal, because a local copy may
     * exist.
     */
    private String pull(TaskContainer wanted, Cancellation cancellation)
            throws TaskFailure, IOException, InterruptedException {
        try {
            cancellation.interruptibly(now -> executor.images()
                    .pull(
                            wanted.create().getConfig().getImage(),
                            task().getSpec().getContainer().getPullOptions().getRegistryAuth(),
                            _ -> {}));
            return "";
        } catch (EngineException e) {
            cancellation.check();
            LOG.info(
                    "failed to pull image: task.id={} service.id={}: {}",
                    task().getId(),
                    task().getServiceId(),
                    e.text());
            return e.text();
        } catch (InterruptedException e) {
            cancellation.check();
            throw e;
        }
    }
}
