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
     * Begins a build.
     *
     * @param folder for its files, which need room
     * @param mounts where trees are mounted
     */
    public BuildWorkspace(
            ContainerContext parts,
            Containers containers,
            ImageStore store,
            Images images,
            LayerCache cache,
            CacheDirectories cacheFolders,
            Path folder,
            Path mounts)
            throws IOException {
        this.cacheDirectories = cacheFolders;
        this.context = parts;

        this.images = images;
        this.cache = cache;
        this.mounts = mounts;
        this.directory =
                Files.createDirectories(folder.resolve(UUID.randomUUID().toString()));
        this.lease = store.lease(purpose(this.directory));
        this.stepLayers = new StepLayers(parts.layers(), new ContentStore(parts.containerd()), lease, mounts);
        this.stepContainers = new StepContainers(
                parts, containers, stepLayers, this.directory.getFileName().toString());
    }

    private static String purpose(Path folder) {
        return "build " + folder;
    }

    /** Takes away what builds of an engine that was killed have left. */
    public static void removeStale(Path folder, Path mounts, Containers containers, ImageStore store)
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
        // After the containers: the runtime of one with secrets has its state there.
        MountedRoot.unmountStale(mounts);
        if (Files.isDirectory(folder)) {
            try (DirectoryStream<Path> builds = Files.newDirectoryStream(folder)) {
                for (Path build : builds) {
                    // At once: an idle containerd may not collect again for long.
                    store.lease(purpose(build)).releaseAll(purpose(build), true);
                }
            }
            AtomicFiles.deleteTree(folder);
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

        /** Returns what stands for exactly these files; empty for none. */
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

    /** Returns a folder of the build's own, which ends with it. */
    public Path directory() {
        return directory;
    }

    /** Returns a new socket path, short enough for the limit on unix socket paths. */
    public Path newSocketPath() {
        return directory.resolve("a" + socketCount.incrementAndGet());
    }

    /** Opens a connection to fetch something; nothing was sent on it yet. */
    public HttpURLConnection connect(URI uri) throws IOException {
        return images.distribution().connect(uri);
    }

    /** Returns the files of an image that is here. */
    public Tree tree(BuildImages.Components image) {
        return bases.computeIfAbsent(image.manifestDigest(), manifest -> {
            lease.addContent(manifest);
            if (!image.diffIds().isEmpty()) {
                lease.addSnapshot(context.layers().snapshotter(), LayerStore.chainId(image.diffIds()));
            }
            return new Tree(image.layers(), image.diffIds());
        });
    }

    /** Keeps files that another build has made, also when that one ends. */
    public void retain(Tree tree) {
        tree.layers().forEach(layer -> lease.addContent(layer.digest()));
        if (!tree.diffIds().isEmpty()) {
            lease.addSnapshot(context.layers().snapshotter(), tree.chainId());
        }
    }

    /** Mounts files for reading; the caller closes it. */
    public MountedRoot open(Tree tree) throws IOException {
        String key = "read-" + UUID.randomUUID();
        // The lease ends with the build, and this with it.
        return MountedRoot.of(mounts, context.layers().view(key, tree.chainId(), lease.interceptor()), true);
    }

    /** Mounts a folder so that what is written there is thrown away; the caller closes it. */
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

    /** Mounts an empty file system in memory, for what must not get to a disk; the caller closes it. */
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
        /** Both use it. */
        SHARED,
        /** It gets another folder. */
        PRIVATE,
        /** It waits. */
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
     * Returns a folder that is kept from build to build; the caller closes it.
     *
     * @param isFresh whether this build wants nothing of earlier ones
     */
    public CacheDirectory cacheDirectory(CacheRequest request, boolean isFresh)
            throws IOException, InterruptedException {
        return cacheDirectories.acquire(
                request.id(), request, isFresh && freshDirectories.add(request.id()), folder -> {});
    }

    /**
     * Returns a folder that is kept from build to build and begins with files; the caller closes it.
     *
     * @param isFresh whether this build wants nothing of earlier ones
     * @param path of the folder within the tree that it begins with
     */
    public CacheDirectory cacheDirectory(CacheRequest request, boolean isFresh, Tree tree, String path)
            throws IOException, InterruptedException {
        String basis = String.join("\0", request.id(), tree.chainId(), ConfinedRoot.clean(path));
        return cacheDirectories.acquire(
                basis, request, isFresh && freshDirectories.add(basis), folder -> fill(folder, tree, path));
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
     * Returns a folder with the copy of a client's folder that an earlier build had, or an empty one; whoever asks
     * closes it.
     *
     * @param shown what the folder is to the user
     * @param id of the copy; it is this build's alone
     */
    public LocalSourceCopy localSourceCopy(String shown, String id) throws IOException, InterruptedException {
        return cacheDirectories.acquireCopy(shown, id);
    }

    /** Returns the files as they are after a change, which becomes a layer. */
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
     * Runs a program.
     *
     * @param request all that there is to say of it: nothing is taken from an image
     * @param secrets further variables, which are in no record
     * @param listener hears what it writes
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
     * Finds the layer that the same step made before.
     *
     * @param key digest of all that the step depends on
     * @param on the files before it
     * @param description of the step, for users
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
     * Puts a layer of an image that is elsewhere upon files.
     *
     * @param diffId its digest without compression
     */
    public Tree fetch(RemoteImage from, ContentDescriptor layer, String diffId, Tree on)
            throws IOException, InterruptedException {
        from.fetch(layer, lease);
        return unpacked(layer, diffId, on);
    }

    /**
     * Puts a layer upon files that comes from elsewhere, unless it is here.
     *
     * @param from opens what it is read from
     * @param diffId its digest without compression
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

    /** Keeps the topmost layer of a tree for builds to come. */
    public void addToCache(String key, Tree tree, String created, String description) {
        cache.put(key, tree, created, description);
        addedToCache = true;
    }

    /**
     * Makes an image.
     *
     * @param names of the image; none for one that is known by its id
     * @return its id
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
        // A build that was given up must be cleared away as well, and its thread would be stopped at each step of that.
        boolean interrupted = Thread.interrupted();
        try {
            stepContainers.awaitRemovals();
            cache.release(lease);
            // First, as on a full disk containerd needs the room to end the lease.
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
