package io.skep.engine.workspace;

import io.skep.common.EngineException;
import io.skep.containerd.ContentStore;
import io.skep.containerd.LayerStore;
import io.skep.containerd.Lease;
import io.skep.containerd.types.Mount;
import io.skep.engine.container.Container;
import io.skep.engine.container.ContainerContext;
import io.skep.engine.container.Containers;
import io.skep.engine.container.ProcessOutput;
import io.skep.engine.container.SecretVariables;
import io.skep.engine.file.ConfinedRoot;
import io.skep.engine.file.MountedRoot;
import io.skep.engine.file.TreeArchive;
import io.skep.engine.record.CreateContainer;
import io.skep.image.BuildImages;
import io.skep.image.ImageStore;
import io.skep.image.Images;
import io.skep.image.NewImage;
import io.skep.image.RemoteImage;
import io.skep.image.oci.ContentDescriptor;
import io.skep.linux.AtomicFiles;
import java.io.BufferedInputStream;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The workspace of one image build: file trees that grow layer by layer, and commands that run in them.
 *
 * <p>Everything it creates belongs to a lease or a directory that is released when the build ends; only stored images
 * and cached layers remain. After a crash, the next engine cleans up.
 */
public final class BuildWorkspace implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(BuildWorkspace.class);

    private final ContainerContext context;

    private final Images images;
    private final LayerCache cache;
    private final CacheDirectories cacheDirectories;
    private final Path mounts;
    private final Path directory;
    private final Lease lease;
    private final StepLayers stepLayers;
    private final StepContainers stepContainers;
    private final Set<String> freshDirectories = ConcurrentHashMap.newKeySet();
    private final Map<String, Tree> bases = new ConcurrentHashMap<>();
    private final AtomicInteger socketCount = new AtomicInteger();
    private volatile boolean addedToCache;

    /**
     * Creates a workspace.
     *
     * @param buildsDirectory parent of the build's directory, which may need much disk space
     * @param mounts directory for mount points
     */
    public BuildWorkspace(
            ContainerContext parts,
            Containers containers,
            ImageStore store,
            Images images,
            LayerCache cache,
            CacheDirectories cacheDirectories,
            Path buildsDirectory,
            Path mounts)
            throws IOException {
        this.cacheDirectories = cacheDirectories;
        this.context = parts;

        this.images = images;
        this.cache = cache;
        this.mounts = mounts;
        this.directory = Files.createDirectories(
                buildsDirectory.resolve(UUID.randomUUID().toString()));
        this.lease = store.lease(purpose(this.directory));
        this.stepLayers = new StepLayers(parts.layers(), new ContentStore(parts.containerd()), lease, mounts);
        this.stepContainers = new StepContainers(
                parts, containers, stepLayers, this.directory.getFileName().toString());
    }

    private static String purpose(Path buildDirectory) {
        return "build " + buildDirectory;
    }

    /** Cleans up after the builds of a killed engine. */
    public static void removeStale(Path buildsDirectory, Path mounts, Containers containers, ImageStore store)
            throws IOException, InterruptedException {
        for (Container each : containers.all()) {
            if (each.isBuildStep()) {
                try {
                    containers.remove(each, true, true);
                } catch (EngineException e) {
                    LOG.warn("build: failed to remove container of an interrupted build: {}", e.text());
                }
            }
        }
        // Only after removing the containers: for a step with secrets, these mounts hold the runtime's state.
        MountedRoot.unmountStale(mounts);
        if (Files.isDirectory(buildsDirectory)) {
            try (DirectoryStream<Path> builds = Files.newDirectoryStream(buildsDirectory)) {
                for (Path build : builds) {
                    // Collect synchronously, because an idle containerd may not run garbage collection for a long time.
                    store.lease(purpose(build)).releaseAll(purpose(build), true);
                }
            }
            AtomicFiles.deleteTree(buildsDirectory);
        }
    }

    /**
     * A file tree as a list of layers, lowest first.
     *
     * @param diffIds digests of the uncompressed layers
     */
    public record Tree(List<ContentDescriptor> layers, List<String> diffIds) {
        public static final Tree EMPTY = new Tree(List.of(), List.of());

        public Tree {
            layers = List.copyOf(layers);
            diffIds = List.copyOf(diffIds);
        }

        /** Returns the chain ID that identifies this tree; empty if it has no layers. */
        public String chainId() {
            return LayerStore.chainId(diffIds);
        }

        Tree with(ContentDescriptor layer, String diffId) {
            List<ContentDescriptor> more = new ArrayList<>(layers);
            more.add(layer);
            List<String> moreIds = new ArrayList<>(diffIds);
            moreIds.add(diffId);
            return new Tree(more, moreIds);
        }
    }

    /**
     * A build cache entry.
     *
     * @param id for a layer, the digest of the step that created it
     * @param type BuildKit's name for the record type
     */
    public record CacheRecord(String id, String type, String description, long sizeBytes, Instant created) {}

    /** The cached result of a build step, and its creation time. */
    public record CachedLayer(Tree tree, String created) {}

    /** The purpose of a layer, which decides whether it is compressed. */
    public enum LayerUse {
        /** For further steps on this engine alone. */
        LOCAL,
        /** For an image, or a cache in a registry. */
        EXPORTED
    }

    /** Modifies a mounted file tree. */
    @FunctionalInterface
    public interface FileOperation {
        void apply(MountedRoot files) throws IOException, InterruptedException;
    }

    /** Clamps the modification times in later layers to this instant, for reproducible builds. */
    public void clampTimestamps(Instant latest) {
        stepLayers.clampTimestamps(latest);
    }

    /** Returns the build's private directory, which is deleted on close. */
    public Path directory() {
        return directory;
    }

    /** Returns a new socket path, short enough for the limit on unix socket paths. */
    public Path newSocketPath() {
        return directory.resolve("a" + socketCount.incrementAndGet());
    }

    /** Creates an unconnected HTTP connection for a download. */
    public HttpURLConnection connect(URI uri) throws IOException {
        return images.distribution().connect(uri);
    }

    /** Returns the tree of a local image. */
    public Tree tree(BuildImages.Components image) {
        return bases.computeIfAbsent(image.manifestDigest(), manifest -> {
            lease.addContent(manifest);
            if (!image.diffIds().isEmpty()) {
                lease.addSnapshot(context.layers().snapshotter(), LayerStore.chainId(image.diffIds()));
            }
            return new Tree(image.layers(), image.diffIds());
        });
    }

    /** Protects another build's tree from garbage collection after that build finishes. */
    public void retain(Tree tree) {
        tree.layers().forEach(layer -> lease.addContent(layer.digest()));
        if (!tree.diffIds().isEmpty()) {
            lease.addSnapshot(context.layers().snapshotter(), tree.chainId());
        }
    }

    /** Mounts a tree read-only. The caller must close it. */
    public MountedRoot open(Tree tree) throws IOException {
        String key = "read-" + UUID.randomUUID();
        // The view is removed with the build's lease.
        return MountedRoot.of(mounts, context.layers().view(key, tree.chainId(), lease.interceptor()), true);
    }

    /** Mounts an overlay on a directory so that writes are discarded. The caller must close it. */
    public MountedRoot mountScratchOverlay(Path below) throws IOException {
        Path over = Files.createTempDirectory(directory, "cover");
        Mount overlay = Mount.newBuilder()
                .setType("overlay")
                .setSource("overlay")
                .addOptions("lowerdir=" + below)
                .addOptions("upperdir=" + Files.createDirectory(over.resolve("upper")))
                .addOptions("workdir=" + Files.createDirectory(over.resolve("work")))
                .build();
        return MountedRoot.of(mounts, List.of(overlay), false);
    }

    /** Mounts an empty tmpfs, for data that must not reach the disk. The caller must close it. */
    public MountedRoot mountTmpfs() throws IOException {
        Mount memory = Mount.newBuilder()
                .setType("tmpfs")
                .setSource("tmpfs")
                .addOptions("mode=0700")
                .build();
        return MountedRoot.of(mounts, List.of(memory), false);
    }

    /** The sharing mode of a cache mount that another step is using. */
    public enum Sharing {
        /** Both steps use the directory. */
        SHARED,
        /** The later step gets another directory. */
        PRIVATE,
        /** The later step waits. */
        LOCKED
    }

    /**
     * A request for a cache mount, which persists across builds.
     *
     * @param mode permissions of the directory when it is created
     * @param user its initial owner
     */
    public record CacheRequest(String id, Sharing sharing, int mode, int user, int group) {}

    /** A cache directory, held until it is closed. */
    public interface CacheDirectory extends Closeable {
        Path path();
    }

    /**
     * Acquires a cache mount directory. The caller must close it.
     *
     * @param isFresh whether to ignore content from earlier builds
     */
    public CacheDirectory cacheDirectory(CacheRequest request, boolean isFresh)
            throws IOException, InterruptedException {
        return cacheDirectories.acquire(
                request.id(), request, isFresh && freshDirectories.add(request.id()), target -> {});
    }

    /**
     * Acquires a cache mount directory that is initialized from a tree. The caller must close it.
     *
     * @param isFresh whether to ignore content from earlier builds
     * @param path the directory in the tree that provides the initial content
     */
    public CacheDirectory cacheDirectory(CacheRequest request, boolean isFresh, Tree tree, String path)
            throws IOException, InterruptedException {
        String basis = String.join("\0", request.id(), tree.chainId(), ConfinedRoot.clean(path));
        return cacheDirectories.acquire(
                basis, request, isFresh && freshDirectories.add(basis), target -> fill(target, tree, path));
    }

    private void fill(Path target, Tree tree, String path) throws IOException {
        Path archive = Files.createTempFile(directory, "begin", ".tar");
        try (MountedRoot files = open(tree);
                ConfinedRoot.Entry place = files.root().entry(path, true);
                OutputStream out = Files.newOutputStream(archive)) {
            TreeArchive.write(place, "", fileSystem -> true, out);
        }
        try (ConfinedRoot root = ConfinedRoot.of(target);
                InputStream in = new BufferedInputStream(Files.newInputStream(archive))) {
            TreeArchive.extract(root, "", in, false);
        }
        Files.delete(archive);
    }

    /**
     * Acquires an earlier build's copy of a client's source directory, or an empty one. The caller must close it.
     *
     * @param shown the display name
     * @param id identifies the copy, which this build holds exclusively
     */
    public LocalSourceCopy localSourceCopy(String shown, String id) throws IOException, InterruptedException {
        return cacheDirectories.acquireCopy(shown, id);
    }

    /** Applies a file operation as a new layer, and returns the resulting tree. */
    public Tree change(Tree on, LayerUse use, FileOperation change) throws IOException, InterruptedException {
        return stepLayers.change(on, use, change);
    }

    /**
     * The result of a command.
     *
     * @param tree the resulting files, or the unchanged ones if the command failed
     */
    public record RunResult(int exitCode, Tree tree) {}

    /**
     * Runs a command in a container.
     *
     * @param request the complete configuration; nothing is inherited from an image
     * @param secrets additional environment variables that are never persisted
     * @param listener receives the output
     */
    public RunResult run(
            Tree on, LayerUse use, CreateContainer request, List<String> secrets, ProcessOutput.Listener listener)
            throws IOException, InterruptedException {
        if (secrets.isEmpty()) {
            return stepContainers.run(on, use, request, null, listener);
        }
        try (MountedRoot memory = mountTmpfs()) {
            return stepContainers.run(on, use, request, new SecretVariables(secrets, memory.path()), listener);
        }
    }

    /**
     * Looks up the cached layer of a step.
     *
     * @param key digest of all inputs of the step
     * @param on the tree before the step
     * @param description of the step, for display
     */
    public Optional<CachedLayer> findCached(String key, Tree on, LayerUse use, String description)
            throws IOException, InterruptedException {
        Optional<CachedLayer> found = cache.find(key, on, lease);
        if (found.isEmpty()
                || use == LayerUse.LOCAL
                || !StepLayers.isSnapshotOnly(found.get().tree().layers().getLast())) {
            return found;
        }
        Optional<CachedLayer> shipped = stepLayers
                .export(on, found.get().tree())
                .map(tree -> new CachedLayer(tree, found.get().created()));
        shipped.ifPresent(each -> addToCache(key, each.tree(), each.created(), description));
        return shipped;
    }

    /**
     * Fetches a layer of a remote image and applies it to a tree.
     *
     * @param diffId digest of the uncompressed layer
     */
    public Tree fetch(RemoteImage from, ContentDescriptor layer, String diffId, Tree on)
            throws IOException, InterruptedException {
        from.fetch(layer, lease);
        return unpacked(layer, diffId, on);
    }

    /**
     * Applies a layer to a tree, fetching its blob if needed.
     *
     * @param from opens the blob
     * @param diffId digest of the uncompressed layer
     */
    public Tree fetch(Supplier<InputStream> from, ContentDescriptor layer, String diffId, Tree on)
            throws IOException, InterruptedException {
        images.builds().ingest(layer, from, lease);
        return unpacked(layer, diffId, on);
    }

    private Tree unpacked(ContentDescriptor layer, String diffId, Tree on) throws IOException {
        Tree tree = on.with(layer, diffId);
        context.layers()
                .unpack(
                        ImageStore.descriptor(layer),
                        tree.diffIds(),
                        on.diffIds().size(),
                        lease);
        return tree;
    }

    /** Caches the top layer of a tree for later builds. */
    public void addToCache(String key, Tree tree, String created, String description) {
        cache.put(key, tree, created, description);
        addedToCache = true;
    }

    /**
     * Stores an image and returns its id.
     *
     * @param names empty for a dangling image
     */
    public String storeImage(NewImage image, List<String> names) throws InterruptedException {
        return images.builds().create(image, names, lease);
    }

    public BuildContents contents() {
        return new BuildContents(
                new ContentStore(context.containerd()), context.layers().snapshotter(), lease);
    }

    @Override
    public void close() {
        // Clear the interrupt of a cancelled build, which would abort each cleanup step.
        boolean interrupted = Thread.interrupted();
        try {
            stepContainers.awaitRemovals();
            cache.release(lease);
            // Delete first: on a full disk, containerd needs the space to release the lease.
            delete();
            if (addedToCache) {
                cache.shrink(cacheDirectories.bytesLeft());
            }
            lease.release(false);
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    private void delete() {
        try {
            AtomicFiles.deleteTree(directory);
        } catch (IOException e) {
            LOG.warn("build: failed to remove {}, will retry at the next engine start: {}", directory, e.getMessage());
        }
    }
}
