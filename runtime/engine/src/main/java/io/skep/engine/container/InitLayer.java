package io.skep.engine.container;

import io.skep.common.image.MediaTypes;
import io.skep.containerd.Containerd;
import io.skep.containerd.ContentStore;
import io.skep.containerd.LayerStore;
import io.skep.containerd.Lease;
import io.skep.containerd.types.Descriptor;
import io.skep.containerd.types.Mount;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.apache.commons.compress.archivers.tar.TarConstants;

/**
 * The layer between an image and a container's writable layer, like Docker's init layer. It holds the standard mount
 * points and {@code /.dockerenv}.
 *
 * <p>It is not part of the writable layer, so it appears neither in the container's changes nor in images committed
 * from it. It is created for the first container of an image and garbage-collected after the last.
 */
final class InitLayer {
    private static final String PREFIX = "common-";
    private static final List<String> DIRECTORIES = List.of("dev/pts/", "dev/shm/", "proc/", "sys/");
    private static final List<String> FILES =
            List.of(".dockerenv", "dev/console", "etc/hostname", "etc/hosts", "etc/resolv.conf");
    private static final int FILE_MODE = 0755;

    private final Containerd containerd;
    private final LayerStore layers;

    InitLayer(Containerd containerd, LayerStore layers) {
        this.containerd = containerd;
        this.layers = layers;
    }

    /**
     * Creates a container's writable snapshot on top of the init layer.
     *
     * @param chainId of the image's layers
     */
    List<Mount> prepare(String containerId, String chainId) throws IOException {
        String name = PREFIX + chainId;
        Optional<List<Mount>> prepared = Containerd.ignoreNotFound(() -> layers.prepare(containerId, name));
        if (prepared.isPresent()) {
            return prepared.get();
        }
        Lease lease = Lease.create(containerd, name, Instant.now());
        try {
            create(name, chainId, lease);
            return layers.prepare(containerId, name);
        } finally {
            lease.release(false);
        }
    }

    private void create(String name, String chainId, Lease lease) throws IOException {
        byte[] archive = archive();
        ContentStore.StoredBlob stored;
        try {
            stored = new ContentStore(containerd)
                    .write(name + "-" + UUID.randomUUID(), new ByteArrayInputStream(archive), lease);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("the engine is stopping", e);
        }
        Descriptor layer = Descriptor.newBuilder()
                .setMediaType(MediaTypes.OCI_LAYER)
                .setDigest(stored.digest())
                .setSize(stored.size())
                .build();
        layers.unpack(layer, stored.digest(), chainId, name, lease);
    }

    private static byte[] archive() throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (TarArchiveOutputStream archive = new TarArchiveOutputStream(bytes)) {
            for (String directory : DIRECTORIES) {
                put(archive, new TarArchiveEntry(directory));
            }
            for (String file : FILES) {
                TarArchiveEntry entry = new TarArchiveEntry(file);
                entry.setMode(FILE_MODE);
                put(archive, entry);
            }
            TarArchiveEntry mounts = new TarArchiveEntry("etc/mtab", TarConstants.LF_SYMLINK);
            mounts.setLinkName("/proc/mounts");
            put(archive, mounts);
        }
        return bytes.toByteArray();
    }

    private static void put(TarArchiveOutputStream archive, TarArchiveEntry entry) throws IOException {
        entry.setModTime(0);
        archive.putArchiveEntry(entry);
        archive.closeArchiveEntry();
    }
}
