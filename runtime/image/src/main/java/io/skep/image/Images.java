package io.skep.image;

import io.skep.common.EngineEvent;
import io.skep.common.EngineException;
import io.skep.common.Timings;
import io.skep.engine.record.Config;
import io.skep.image.ImageStore.ResolvedImage;
import io.skep.image.distribution.DistributionClient;
import io.skep.image.oci.Reference;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * The entry point to this node's images. It tags, commits, saves, loads and imports them, and provides the classes for
 * all other image operations.
 *
 * <p>Thread-safe. Every operation may block. Progress callbacks may be called from several threads concurrently.
 */
public final class Images {
    private final ImageStore store;
    private final InstantSource clock;
    private final ImageEvents events;
    private final ImageArchives archives;
    private final ImageQueries queries;
    private final ImageRemoval removal;
    private final ImageDistribution distribution;
    private final BuildImages builds;
    private final RegistryStore registry;
    private final PeerBlobProvider peerBlobs;
    private final SpareImages spares;
    private final HeldImages held;

    /**
     * Creates the image operations on top of a store.
     *
     * @param peers other nodes that may have an image
     * @param events receives image events; must not block
     */
    public Images(
            ImageStore store,
            ImageUsers users,
            DistributionClient registries,
            ImagePeers peers,
            InstantSource clock,
            Timings timings,
            Consumer<EngineEvent> events) {
        this.store = store;
        this.clock = clock;
        this.events = new ImageEvents(clock, events);
        RecentManifests recent = new RecentManifests();
        archives = new ImageArchives(store, clock);
        queries = new ImageQueries(store, users);
        removal = new ImageRemoval(store, users, queries, this.events, timings);
        ImagePull pull = new ImagePull(store, registries, peers, recent);
        spares = new SpareImages(store, users, registries, pull, archives);
        distribution =
                new ImageDistribution(store, registries, pull, new ImagePush(store, registries), this.events, timings);
        held = new HeldImages(store);
        builds = new BuildImages(store, archives, this.events);
        registry = new RegistryStore(store, registries, clock);
        peerBlobs = new PeerBlobProvider(store, recent, registry);
    }

    public ImageQueries queries() {
        return queries;
    }

    public ImageRemoval removal() {
        return removal;
    }

    public ImageDistribution distribution() {
        return distribution;
    }

    public SpareImages spares() {
        return spares;
    }

    public HeldImages held() {
        return held;
    }

    public BuildImages builds() {
        return builds;
    }

    /** Returns this node's share of the cluster registry's content. */
    public RegistryStore registry() {
        return registry;
    }

    /** Returns the blobs that other nodes may download from this one. */
    public PeerBlobProvider peerBlobs() {
        return peerBlobs;
    }

    /** Adds a name to an image. */
    public void tag(String source, String repository, String tag) {
        ResolvedImage image = store.find(source);
        Reference name = ImageNames.parse(repository);
        if (!name.digest().isEmpty()) {
            throw EngineException.invalid("refusing to create a tag with a digest reference");
        }
        Reference target = ImageNames.withTag(name, tag);
        store.name(target.canonical(), image.target());
        events.emit("tag", image, target.familiar());
    }

    /**
     * Gives a loaded image a name that it had in another engine. Unlike a tag, that may be a registry digest: services
     * pin those, and {@code docker save} loses the manifest that they stand for.
     */
    public void restoreName(String source, String name) {
        store.name(
                ImageNames.parseOrLatest(name).canonical(), store.find(source).target());
    }

    /**
     * Creates an image from a container's file system.
     *
     * @param config the image configuration, before the changes
     * @param repository empty for a dangling image
     * @param pause whether to pause the container during the commit
     * @param changes Dockerfile instructions to apply
     * @return the image ID
     */
    public String commit(
            CommitSource container,
            Config config,
            String repository,
            String tag,
            String author,
            String comment,
            boolean pause,
            List<String> changes)
            throws InterruptedException {
        Optional<Reference> name = ImageNames.parseOptional(repository, tag);
        String id;
        try (CommitSource.PauseHandle _ = container.pauseForCommit(pause)) {
            id = new ImageCommit(store, archives)
                    .commit(
                            container.record(),
                            new ImageCommit.Options(name, config, author, comment, changes),
                            clock.instant().toString());
        }
        String familiarName = name.map(Reference::familiar).orElse("");
        if (!familiarName.isEmpty()) {
            events.emit("tag", store.find(id), familiarName);
        }
        container.emitEvent("commit", Map.of("comment", comment, "imageID", id, "imageRef", familiarName));
        return id;
    }

    /**
     * Writes images to an archive ({@code docker save}).
     *
     * @param platforms empty for all stored platforms
     */
    public void save(List<String> names, List<String> platforms, OutputStream out) throws IOException {
        List<ImageArchives.Selection> selected = archives.select(names, platforms);
        archives.save(selected, out);
        selected.forEach(each -> events.emit("save", each.found(), each.found().id()));
    }

    /** Fails as {@link #save} would if an image or platform is missing, before any output is written. */
    public void requireSavable(List<String> names, List<String> platforms) {
        archives.select(names, platforms);
    }

    /**
     * Loads an image archive, which may be compressed.
     *
     * @param platforms empty for all platforms in the archive
     */
    public void load(InputStream in, List<String> platforms, Consumer<ImageProgress> progress)
            throws InterruptedException {
        for (String loaded : archives.load(in, platforms, progress)) {
            store.search(loaded).ifPresent(image -> events.emit("load", image, loaded));
        }
    }

    /**
     * Creates an image from a file system archive, which may be compressed.
     *
     * @param repository empty for a dangling image
     * @param changes Dockerfile instructions to apply
     * @return the image ID
     */
    public String importFiles(
            InputStream in, String repository, String tag, String platform, List<String> changes, String message)
            throws InterruptedException {
        Optional<Reference> name = ImageNames.parseOptional(repository, tag);
        String id = archives.importFiles(in, name, platform, changes, message);
        ResolvedImage image = store.find(id);
        events.emit("import", image, name.map(Reference::familiar).orElse(id));
        return id;
    }
}
