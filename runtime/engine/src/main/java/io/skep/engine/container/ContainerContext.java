package io.skep.engine.container;

import io.skep.common.EngineEvent;
import io.skep.common.Timings;
import io.skep.containerd.Containerd;
import io.skep.containerd.LayerStore;
import io.skep.engine.device.CdiSpecs;
import io.skep.engine.log.TaskLogs;
import io.skep.engine.runtime.HostFeatures;
import io.skep.engine.runtime.Runtimes;
import io.skep.engine.volume.DockerDataRoot;
import io.skep.engine.volume.MountProvider;
import io.skep.network.Networking;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;

/**
 * The engine services that all containers share.
 *
 * @param pipeDirectory directory for FIFOs; does not survive a reboot
 * @param runtimes the OCI runtimes, by name
 * @param cgroupParent parent cgroup of containers that specify none
 * @param executor runs tasks on virtual threads
 * @param timer its tasks must not block
 * @param starts limits the starts of tasks and those by a restart policy; a user's start does not wait
 * @param cleanups limits the cleanups after exits, and removals
 * @param events receives engine events; must not block
 * @param shuttingDown set once the host shuts down; no container starts afterwards
 */
public record ContainerContext(
        Containerd containerd,
        LayerStore layers,
        Pipes pipes,
        ContainerRecordStore records,
        TaskLogs taskLogs,
        Path pipeDirectory,
        Networking networking,
        MountProvider mounts,
        DockerDataRoot dockerDataRoot,
        Runtimes runtimes,
        HostFeatures host,
        CdiSpecs cdi,
        String cgroupParent,
        InstantSource clock,
        ExecutorService executor,
        ScheduledExecutorService timer,
        OperationLimit starts,
        OperationLimit cleanups,
        Consumer<EngineEvent> events,
        Timings timings,
        AtomicBoolean shuttingDown) {}
