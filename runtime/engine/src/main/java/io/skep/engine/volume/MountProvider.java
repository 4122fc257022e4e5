package io.skep.engine.volume;

import io.skep.common.container.OciMount;
import io.skep.containerd.types.Mount;
import io.skep.engine.file.MountedRoot;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.MountPoint;
import io.skep.engine.record.Volume;
import java.io.IOException;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Provides the volumes and bind mounts of containers. */
public interface MountProvider {
    /** Marks the volumes of a container that was loaded at startup as in use. */
    void register(ContainerRecord container);

    /** Returns the volume that a mount names, or null. */
    @Nullable
    Volume findVolume(String name);

    /** Fails as UNAVAILABLE while one of the {@code Mounts} lies in a shared file system that is not mounted. */
    void requireSources(HostConfig host);

    /**
     * Resolves the mounts of a new container and creates missing volumes.
     *
     * @param container the record, still without mounts
     * @param others looks up containers for {@code --volumes-from}
     */
    List<MountPoint> create(ContainerRecord container, Function<String, ContainerRecord> others);

    /**
     * Populates empty volumes with the image's files at their destinations.
     *
     * @param rootfs the mounts of the container's root file system
     */
    void populate(ContainerRecord container, List<Mount> rootfs) throws IOException;

    /**
     * Prepares the mounts for a start; fails if a bind source does not exist.
     *
     * @return the mounts for the OCI spec, in order
     */
    List<OciMount> activate(ContainerRecord container);

    /** Called with the init process of a run when it has been created but not started. A failure cancels the start. */
    void beforeStart(ContainerRecord container, int pid);

    /**
     * Mounts the file system of a stopped container.
     *
     * @param rootfs the mounts of its snapshot
     * @param withVolumes whether to include volumes and bind mounts
     */
    MountedRoot open(ContainerRecord container, List<Mount> rootfs, boolean readOnly, boolean withVolumes)
            throws IOException;

    /** Adopts the mounts of a container that an earlier engine started. */
    void resume(ContainerRecord container);

    /** Undoes {@link #activate} after a container exits. */
    void deactivate(ContainerRecord container);

    /**
     * Releases the volumes of a removed container.
     *
     * @param anonymousToo whether to remove its anonymous volumes
     */
    void release(ContainerRecord container, boolean anonymousToo);
}
