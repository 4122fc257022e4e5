package io.skep.image;

import io.skep.common.EngineException;
import io.skep.containerd.LayerStore;
import io.skep.containerd.Lease;
import io.skep.image.ImageStore.NameRecord;
import io.skep.image.distribution.DistributionClient;
import io.skep.image.distribution.RegistryCredentials;
import io.skep.image.distribution.RegistryException;
import io.skep.image.distribution.Repository.RawManifest;
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.ImageConfig;
import io.skep.image.oci.ImageDocument;
import io.skep.image.oci.OciPlatform;
import io.skep.image.oci.Reference;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Pulls an image from its registry or from other nodes: resolves the name, selects the platform, downloads the missing
 * blobs, unpacks them and tags the image.
 *
 * <p>Layers are downloaded in parallel and committed from the bottom up; {@link LayerStaging} extracts upper ones
 * early. A lease holds all content until the name is written. After a failure the lease remains until it expires, so
 * that the next attempt resumes; if the disk is full, it is released at once. Pulls of the same name are serialized, so
 * the second finds everything in place. Interrupting the thread cancels a pull.
 */
final class ImagePull {
    private static final Logger LOG = LoggerFactory.getLogger(ImagePull.class);
    private static final Duration PROGRESS_INTERVAL = Duration.ofMillis(100);
    private static final int SHORT_ID_LENGTH = 12;
    private static final int INDEX_DEPTH_MAX = 3;

    /** Lock stripes. Concurrent pulls are few enough that different names may share a lock. */
    private static final int LOCKS = 64;

    private final ImageStore store;
    private final DistributionClient registries;
    private final BlobDownloader transfers;
    private final ImagePeers peers;
    private final RecentManifests recent;
    private final List<ReentrantLock> locks =
            Stream.generate(ReentrantLock::new).limit(LOCKS).toList();

    ImagePull(ImageStore store, DistributionClient registries, ImagePeers peers, RecentManifests recent) {
        this.store = store;
        this.peers = peers;
        this.recent = recent;
        this.registries = registries;
        this.transfers = new BlobDownloader(store.contents(), registries.settings());
    }

    /** The documents to fetch, from the outermost index down to the manifest of one image. */
    private record Plan(List<RawManifest> documents, ImageDocument.Manifest manifest) {
        RawManifest outermost() {
            return documents.getFirst();
        }
    }

    /**
     * Pulls an image.
     *
     * @param requestedName the name as the user wrote it
     * @param platform empty for the host's
     * @return false if the image was already up to date
     */
    boolean pull(
            Reference name,
            String requestedName,
            String platform,
            RegistryCredentials credentials,
            Consumer<ImageProgress> progress)
            throws InterruptedException {
        ReentrantLock lock = locks.get(Math.floorMod(name.canonical().hashCode(), LOCKS));
        lock.lockInterruptibly();
        try (ImageFetcher image = fetcher(name, credentials, false, peers.lookup(requestedName))) {
            return pullLocked(image, image.resolve(), platform, progress);
        } catch (RegistryException e) {
            throw RegistryFailures.ofPull(name, e);
        } catch (IOException e) {
            throw EngineException.internal(String.valueOf(e.getMessage()), e);
        } finally {
            lock.unlock();
        }
    }

    /** Pulls a digest from other nodes, which know the image by the requested name. */
    void copy(Reference name, String requestedName, String platform, RegistryCredentials credentials)
            throws IOException, InterruptedException {
        ReentrantLock lock = locks.get(Math.floorMod(name.canonical().hashCode(), LOCKS));
        lock.lockInterruptibly();
        try (ImageFetcher image = fetcher(name, credentials, false, peers.lookup(requestedName))) {
            var _ = pullLocked(image, image.resolveOnPeers(), platform, _ -> {});
        } finally {
            lock.unlock();
        }
    }

    /** Resolves an image whose layers can then be fetched. The caller must close it. */
    RemoteImage open(Reference name, String requestedName, RegistryCredentials credentials, boolean insecure)
            throws IOException, InterruptedException {
        ImageFetcher image = fetcher(name, credentials, insecure, peers.lookup(requestedName));
        try {
            return new RemoteImage(
                    store, transfers, image, plan(image, image.resolve(), "").manifest());
        } catch (IOException | InterruptedException | RuntimeException e) {
            image.close();
            throw e;
        }
    }

    /** Creates a fetcher that uses peers and the registry. Sends no request. */
    private ImageFetcher fetcher(
            Reference name, RegistryCredentials credentials, boolean insecure, ImagePeers.Lookup others) {
        return new ImageFetcher(
                registries.forPull(name, credentials, insecure),
                () -> registries.forPull(name, RegistryCredentials.NONE, insecure),
                credentials.fingerprint(name.repository()),
                others,
                store,
                recent);
    }

    /** Creates a fetcher that uses only the registry. Sends no request. */
    ImageFetcher registryFetcher(Reference name, RegistryCredentials credentials) {
        return fetcher(name, credentials, false, ImagePeers.NONE.lookup(name.canonical()));
    }

    private boolean pullLocked(
            ImageFetcher repository, RawManifest resolved, String platform, Consumer<ImageProgress> progress)
            throws IOException, InterruptedException {
        Reference name = repository.name();
        Plan plan = plan(repository, resolved, platform);
        progress.accept(new ImageProgress.Status(name.version(), "Pulling from " + name.path()));

        String purpose = "pull " + name.canonical() + " " + platform;
        Lease lease = store.lease(purpose);
        boolean fresh;
        try {
            fresh = fetch(repository, plan, lease, progress);
        } catch (IOException e) {
            if (String.valueOf(e.getMessage()).contains("no space left on device")) {
                lease.releaseAll(purpose, true);
            }
            throw e;
        }
        ContentDescriptor target = plan.outermost().descriptor();

        Optional<NameRecord> before = store.name(name.canonical());
        Optional<ImageOrigins.Naming> origin = repository.peerNaming();
        // A peer that only confirms this node's image must not make that look newer, or pulled.
        if (origin.isEmpty()
                || before.isEmpty()
                || !before.get().target().digest().equals(target.digest())) {
            ImageOrigins.recordRepository(store, plan.manifest().config().digest(), name);
            store.name(name.withDigest(target.digest()).canonical(), target);
            if (!name.digest().equals(target.digest())) {
                store.name(name.canonical(), target);
            }
            origin.ifPresent(naming ->
                    store.name(name.canonical()).ifPresent(named -> ImageOrigins.recordCopy(store, named, naming)));
        }
        lease.releaseAll(purpose, false);

        boolean changed =
                fresh || before.isEmpty() || !before.get().target().digest().equals(target.digest());
        progress.accept(new ImageProgress.Status("", "Digest: " + target.digest()));
        progress.accept(new ImageProgress.Status(
                "",
                (changed ? "Status: Downloaded newer image for " : "Status: Image is up to date for ")
                        + name.familiar()));
        return changed;
    }

    /** Follows an index to the manifest for a platform. */
    private Plan plan(ImageFetcher repository, RawManifest resolved, String platform)
            throws IOException, InterruptedException {
        boolean any = platform.isEmpty();
        OciPlatform wanted = any ? OciPlatform.host() : ImageStore.platform(platform);
        List<RawManifest> documents = new ArrayList<>();
        RawManifest document = resolved;
        while (true) {
            documents.add(document);
            switch (document.parse()) {
                case ImageDocument.Manifest manifest -> {
                    return new Plan(documents, manifest);
                }
                case ImageDocument.Index index -> {
                    if (documents.size() > INDEX_DEPTH_MAX) {
                        throw new IOException(
                                "image index of " + repository.name().familiar() + " is nested too deeply");
                    }
                    ContentDescriptor chosen = choose(index, wanted, any)
                            .orElseThrow(() -> EngineException.notFound(
                                    "no matching manifest for " + wanted + " in the manifest list entries"));
                    document = repository.child(chosen);
                }
            }
        }
    }

    private static Optional<ContentDescriptor> choose(ImageDocument.Index index, OciPlatform wanted, boolean emulate) {
        List<ContentDescriptor> images = index.manifests().stream()
                .filter(each -> !Attestations.isAttestation(each))
                .toList();
        Optional<ContentDescriptor> best = images.stream()
                .filter(each -> distance(each, wanted, emulate) != OciPlatform.UNUSABLE)
                .min(Comparator.comparingInt(each -> distance(each, wanted, emulate)));
        // An index with a single image may omit the platform.
        return best.isEmpty()
                        && images.size() == 1
                        && images.getFirst().platform().isEmpty()
                ? Optional.of(images.getFirst())
                : best;
    }

    private static int distance(ContentDescriptor image, OciPlatform wanted, boolean emulate) {
        return image.platform()
                .map(platform -> wanted.distance(platform, emulate))
                .orElse(OciPlatform.UNUSABLE);
    }

    /** Fetches and unpacks everything; returns whether a layer was fetched. */
    private boolean fetch(ImageFetcher repository, Plan plan, Lease lease, Consumer<ImageProgress> progress)
            throws IOException, InterruptedException {
        List<ContentDescriptor> layers = plan.manifest().layers();
        ContentDescriptor configuration = plan.manifest().config();
        if (configuration.size() > ImageConfig.BYTES_MAX) {
            throw new IOException("image configuration is larger than " + ImageConfig.BYTES_MAX + " bytes");
        }
        for (ContentDescriptor layer : layers) {
            progress.accept(new ImageProgress.Status(shortId(layer), "Pulling fs layer"));
        }
        boolean fresh = false;
        Semaphore slots = new Semaphore(registries.settings().downloadsMax());
        try (LayerStaging staging = new LayerStaging(store.layers(), lease);
                ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor()) {
            try {
                List<Future<Boolean>> arrivals = new ArrayList<>();
                for (ContentDescriptor layer : layers) {
                    arrivals.add(executor.submit(() -> {
                        slots.acquire();
                        try {
                            return fetchLayer(repository, layer, lease, progress);
                        } finally {
                            slots.release();
                        }
                    }));
                }
                fetchQuietly(repository, configuration, lease);
                ImageConfig config =
                        ImageConfig.parse(store.contents().read(configuration.digest(), ImageConfig.BYTES_MAX));
                requireSameLayers(layers, config);
                staging.start(executor, layers, config.diffIds(), arrivals);
                for (int i = 0; i < layers.size(); i++) {
                    boolean fetched = arrivals.get(i).get();
                    fresh |= fetched;
                    unpack(layers.get(i), config, i, fetched, staging, lease, progress);
                }
                store.referenceSnapshot(configuration, config);
            } catch (ExecutionException e) {
                throw unwrap(e);
            } finally {
                // Cancel any work still in progress.
                executor.shutdownNow();
            }
        }
        // Store children first, so that a stored manifest always has its blobs.
        String image = plan.documents().getLast().descriptor().digest();
        for (RawManifest document : plan.documents().reversed()) {
            ImageDocument read = document.parse();
            for (ContentDescriptor entry : read.children()) {
                if (Attestations.isAttestation(entry)
                        && Attestations.subject(entry).equals(image)) {
                    fetchAttestation(repository, entry, lease);
                }
            }
            store.store(document.descriptor(), document.bytes().toByteArray(), read, lease);
            repository.recordAccess(document.descriptor().digest());
        }
        return fresh;
    }

    private void fetchQuietly(ImageFetcher repository, ContentDescriptor blob, Lease lease)
            throws IOException, InterruptedException {
        transfers.fetch(repository, blob, repository.labels(), lease, at -> {}, text -> {});
        repository.recordAccess(blob.digest());
    }

    /** An image runs without its attestations, so one that cannot be fetched does not fail the pull. */
    private void fetchAttestation(ImageFetcher repository, ContentDescriptor entry, Lease lease)
            throws InterruptedException {
        try {
            RawManifest manifest = repository.child(entry);
            for (ContentDescriptor blob : Attestations.blobs(manifest)) {
                fetchQuietly(repository, blob, lease);
            }
            Attestations.store(store, manifest, lease);
            repository.recordAccess(entry.digest());
        } catch (IOException e) {
            LOG.info(
                    "image: failed to fetch attestation {} of {}: {}",
                    entry.digest(),
                    repository.name().familiar(),
                    e.getMessage());
        }
    }

    static void requireSameLayers(List<ContentDescriptor> layers, ImageConfig config) throws IOException {
        if (config.diffIds().size() != layers.size()) {
            throw new IOException("invalid image: the manifest lists " + layers.size()
                    + " layers, but the configuration lists " + config.diffIds().size());
        }
    }

    private boolean fetchLayer(
            ImageFetcher repository, ContentDescriptor layer, Lease lease, Consumer<ImageProgress> progress)
            throws IOException, InterruptedException {
        String id = shortId(layer);
        boolean fetched = transfers.fetch(
                repository,
                layer,
                repository.labels(),
                lease,
                throttledProgress(id, "Downloading", layer.size(), progress),
                text -> progress.accept(new ImageProgress.Status(id, text)));
        repository.recordAccess(layer.digest());
        ImagePush.recordSource(store, repository.name(), layer);
        if (fetched) {
            progress.accept(new ImageProgress.Status(id, "Verifying Checksum"));
            progress.accept(new ImageProgress.Status(id, "Download complete"));
        }
        return fetched;
    }

    /** Returns a callback that reports transfer progress at a limited rate. */
    static LongConsumer throttledProgress(String id, String text, long total, Consumer<ImageProgress> progress) {
        return new LongConsumer() {
            private long toldNanos = System.nanoTime() - PROGRESS_INTERVAL.toNanos();

            @Override
            public void accept(long current) {
                long nowNanos = System.nanoTime();
                if (nowNanos - toldNanos >= PROGRESS_INTERVAL.toNanos() || current == total) {
                    toldNanos = nowNanos;
                    progress.accept(new ImageProgress.Transfer(id, text, current, total));
                }
            }
        };
    }

    private void unpack(
            ContentDescriptor layer,
            ImageConfig config,
            int index,
            boolean fetched,
            LayerStaging staging,
            Lease lease,
            Consumer<ImageProgress> progress)
            throws IOException, ExecutionException, InterruptedException {
        String id = shortId(layer);
        LayerStore snapshots = store.layers();
        String chain = LayerStore.chainId(config.diffIds().subList(0, index + 1));
        boolean there = snapshots.has(chain);

        if (!there) {
            progress.accept(new ImageProgress.Transfer(id, "Extracting", layer.size(), layer.size()));
        }
        snapshots.unpack(ImageStore.descriptor(layer), config.diffIds(), index, staging.await(index), lease);
        progress.accept(new ImageProgress.Status(id, there && !fetched ? "Already exists" : "Pull complete"));
    }

    static IOException unwrap(ExecutionException e) throws InterruptedException {
        Throwable cause = e.getCause();
        return switch (cause) {
            case IOException io -> io;
            case RuntimeException runtime -> throw runtime;
            case InterruptedException interrupted -> {
                InterruptedException own = new InterruptedException();
                own.initCause(interrupted);
                throw own;
            }
            case null, default -> new IOException("failed to transfer layer", cause);
        };
    }

    static String shortId(ContentDescriptor content) {
        return content.digest().substring("sha256:".length(), "sha256:".length() + SHORT_ID_LENGTH);
    }
}
