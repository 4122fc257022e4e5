package io.skep.engine;

import io.skep.common.EngineEvent;
import io.skep.containerd.Containerd;
import io.skep.containerd.Layers;
import io.skep.engine.runtime.Host;
import io.skep.engine.runtime.Runtimes;
import io.skep.engine.volume.DockerDataRoot;
import io.skep.engine.volume.MountSource;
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
 * @param pipeFolder directory for FIFOs; does not survive a reboot
 * @param runtimes the OCI runtimes, by name
 * @param cgroupParent parent cgroup of containers that specify none
 * @param executor runs tasks on virtual threads
 * @param timer its tasks must not block
 * @param events receives engine events; must not block
 * @param shuttingDown set once the host shuts down; no container starts afterwards
 */
record ContainerParts(
        Containerd containerd,
        Layers layers,
        Pipes pipes,
        ContainerFolder folder,
        Path pipeFolder,
        Networking networking,
        MountSource mounts,
        DockerDataRoot dockerDataRoot,
        Runtimes runtimes,
        Host host,
        String cgroupParent,
        InstantSource clock,
        ExecutorService executor,
        ScheduledExecutorService timer,
        Consumer<EngineEvent> events,
        AtomicBoolean shuttingDown) {}
