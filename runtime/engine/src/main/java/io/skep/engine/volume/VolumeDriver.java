package io.skep.engine.volume;

import io.skep.engine.record.Volume;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/**
 * Stores one kind of volume, and the records of its volumes.
 *
 * <p>{@link Volumes} serializes {@link #create} and {@link #remove} per name, and removes only unreferenced volumes.
 * All other calls are concurrent. A call that blocks must not delay another volume.
 */
interface VolumeDriver {
    /** Reads the stored records, without contacting a server or a plugin. */
    List<Volume> load() throws IOException;

    /**
     * Creates a volume and stores its record.
     *
     * @param requested name, driver, labels, options and creation time
     */
    Volume create(Volume requested) throws IOException;

    /**
     * Checks that the storage of a volume, which need not exist yet, can be used now.
     *
     * @throws io.skep.common.EngineException UNAVAILABLE if it is worth waiting for
     */
    void requireAvailable(Volume volume);

    /** Makes a volume available to a container and returns its directory. Idempotent. */
    Path mount(Volume volume, String containerId) throws IOException;

    /** Adopts the mount of a container that an earlier engine started. */
    void resume(Volume volume, String containerId);

    /** Releases a container's mount, if it has one. */
    void unmount(Volume volume, String containerId) throws IOException;

    /**
     * Removes a volume and its record.
     *
     * @param force whether to drop the record even if the storage cannot be reached
     */
    void remove(Volume volume, boolean force) throws IOException;
}
