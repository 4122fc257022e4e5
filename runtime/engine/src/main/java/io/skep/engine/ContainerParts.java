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
 * What every container needs of the engine.
 *
 * @param pipeFolder where named pipes are made; it ends with the machine
 * @param runtimes the programs that run containers, by name
 * @param cgroupParent where cgroups are made for containers that name no parent
 * @param executor virtual threads
 * @param timer must not be held up
 * @param events hears what happens; must return at once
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
