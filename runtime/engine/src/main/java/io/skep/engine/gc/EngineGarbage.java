package io.skep.engine.gc;

import io.skep.engine.log.TaskLogs;
import io.skep.engine.workspace.BuildWorkspace.CacheRecord;
import io.skep.engine.workspace.CacheDirectories;
import io.skep.engine.workspace.LayerCache;
import io.skep.image.ImageUsers;
import io.skep.image.UnusedImages;
import io.skep.image.UnusedImages.UnusedImage;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lists what an engine can remove to free disk space: archived logs, unused images and build cache, and never volumes.
 */
public final class EngineGarbage implements DiskCollector.Garbage {
    private static final Logger LOG = LoggerFactory.getLogger(EngineGarbage.class);

    /** Still enough to explain the latest failures. */
    private static final long ARCHIVED_LOG_BYTES_MIN = 16 << 20;

    private final UnusedImages images;
    private final ImageUseTimes uses;
    private final ImageUsers containers;
    private final ServiceImages.Source services;
    private final LayerCache layers;
    private final CacheDirectories directories;
    private final TaskLogs logs;
    private final Supplier<Path> contentDisk;
    private final Path engineDisk;

    /**
     * Creates the list.
     *
     * @param contentDisk a path on containerd's file system, which has the images and cached layers
     * @param engineDisk a path on the file system of the cache directories
     */
    public EngineGarbage(
            UnusedImages images,
            ImageUseTimes uses,
            ImageUsers containers,
            ServiceImages.Source services,
            LayerCache layers,
            CacheDirectories directories,
            TaskLogs logs,
            Supplier<Path> contentDisk,
            Path engineDisk) {
        this.images = images;
        this.uses = uses;
        this.containers = containers;
        this.services = services;
        this.layers = layers;
        this.directories = directories;
        this.logs = logs;
        this.contentDisk = contentDisk;
        this.engineDisk = engineDisk;
    }

    @Override
    public List<Path> disks() {
        return List.of(contentDisk.get(), engineDisk);
    }

    @Override
    public void saveUseTimes() {
        containers.users().forEach(user -> uses.recordUse(user.imageId()));
        uses.save();
    }

    @Override
    public List<Reclaimable> list() {
        List<Reclaimable> all = new ArrayList<>(listImages());
        all.add(new Reclaimable(
                "archived logs", engineDisk, Instant.EPOCH, () -> logs.shrinkArchive(ARCHIVED_LOG_BYTES_MIN)));
        for (CacheRecord layer : layers.all()) {
            all.add(new Reclaimable("build cache " + layer.id(), contentDisk.get(), layers.lastUsed(layer), () -> {
                boolean removed = !layers.evict(layer::equals).isEmpty();
                images.deleteUnreferencedContent();
                return removed;
            }));
        }
        for (CacheRecord directory : directories.all()) {
            all.add(new Reclaimable(
                    "build cache " + directory.id(),
                    engineDisk,
                    directory.created(),
                    () -> !directories.prune(directory::equals).isEmpty()));
        }
        return all;
    }

    private List<Reclaimable> listImages() {
        ServiceImages swarm;
        try {
            swarm = services.get();
        } catch (IOException e) {
            LOG.warn("disk gc: keeping all images, because those that services need are unknown: {}", e.getMessage());
            return List.of();
        }
        List<Reclaimable> all = new ArrayList<>();
        for (UnusedImage image : images.list(swarm.needed())) {
            Instant used = uses.lastUse(image.id(), image.named());
            all.add(new Reclaimable(
                    "image " + image.name(),
                    contentDisk.get(),
                    used,
                    () -> images.removeIfPullable(
                            image.id(),
                            swarm.registryAuths(),
                            () -> uses.lastUse(image.id(), image.named()).equals(used))));
        }
        return all;
    }
}
