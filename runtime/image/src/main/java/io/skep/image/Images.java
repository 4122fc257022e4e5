package io.skep.image;

import io.skep.common.EngineEvent;
import io.skep.common.EngineException;
import io.skep.containerd.LayerStore;
import io.skep.containerd.Lease;
import io.skep.engine.record.Config;
import io.skep.engine.record.ImageDeletion;
import io.skep.engine.record.ImageDescriptor;
import io.skep.engine.record.ImageGraphDriver;
import io.skep.engine.record.ImageHistory;
import io.skep.engine.record.ImageInspect;
import io.skep.engine.record.ImageMetadata;
import io.skep.engine.record.ImagePlatform;
import io.skep.engine.record.ImagePruneReport;
import io.skep.engine.record.ImageRootFs;
import io.skep.engine.record.ImageSummary;
import io.skep.engine.record.ManifestAttestationData;
import io.skep.engine.record.ManifestImageData;
import io.skep.engine.record.ManifestSize;
import io.skep.engine.record.ManifestSummary;
import io.skep.engine.record.UnpackedSize;
import io.skep.image.ImageStore.NameRecord;
import io.skep.image.ImageStore.ResolvedImage;
import io.skep.image.ImageStore.Variant;
import io.skep.image.ImageUsers.User;
import io.skep.image.distribution.DistributionClient;
import io.skep.image.distribution.RegistryCredentials;
import io.skep.image.distribution.RegistryException;
import io.skep.image.distribution.Repository;
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.ImageConfig;
import io.skep.image.oci.ImageDocument;
import io.skep.image.oci.OciJson;
import io.skep.image.oci.OciPlatform;
import io.skep.image.oci.Reference;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.HttpURLConnection;
import java.net.URI;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.InstantSource;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * The image operations of the Docker Engine API.
 *
 * <p>Thread-safe. Every method may block. Progress callbacks may be called from several threads concurrently.
 */
public final class Images {
    private static final int SHORT_ID_LENGTH = 12;

    private final ImageStore store;
    private final ImageUsers users;
    private final ImagePull pull;
    private final ImagePush push;
    private final PeerBlobProvider shared;
    private final RegistryStore registry;
    private final ImageArchives archives;
    private final DistributionClient registries;
    private final InstantSource clock;
    private final Consumer<EngineEvent> events;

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
            Consumer<EngineEvent> events) {
        this.store = store;
        this.users = users;
        this.registries = registries;
        this.clock = clock;
        this.events = events;
        RecentManifests recent = new RecentManifests();
        this.pull = new ImagePull(store, registries, peers, recent);
        this.registry = new RegistryStore(store, registries, clock);
        this.shared = new PeerBlobProvider(store, recent, registry);
        this.push = new ImagePush(store, registries);
        this.archives = new ImageArchives(store, clock);
    }

    /**
     * Filters for listing and pruning images. An empty list does not filter.
     *
     * @param before names of images that must be newer than the match
     * @param since names of images that must be older than the match
     * @param dangling whether the image must or must not be dangling, if set
     * @param labels {@code key} or {@code key=value}; all must be present
     * @param withoutLabels labels that must all be absent
     * @param references patterns, at least one of which must match a name
     * @param until the image must be older than each of these
     */
    public record Filter(
            List<String> before,
            List<String> since,
            Optional<Boolean> dangling,
            List<String> labels,
            List<String> withoutLabels,
            List<String> references,
            List<Instant> until) {
        public static final Filter NONE =
                new Filter(List.of(), List.of(), Optional.empty(), List.of(), List.of(), List.of(), List.of());
    }

    private static Reference reference(String text) {
        try {
            return Reference.parse(text);
        } catch (IllegalArgumentException e) {
            throw EngineException.invalid(String.valueOf(e.getMessage()));
        }
    }

    private void emitEvent(String action, String id, String name, Map<String, String> labels) {
        Map<String, String> attributes = new HashMap<>(labels);
        attributes.put("name", name);
        events.accept(new EngineEvent("image", action, id, attributes, clock.instant()));
    }

    private void emitEvent(String action, ResolvedImage found, String name) {
        emitEvent(action, found.id(), name, found.variant().config().config().getLabelsMap());
    }

    /**
     * Brings an image from its registry, or from other nodes.
     *
     * @param name with a tag or a digest
     * @param platform such as linux/arm64, or empty for that of this host
     * @param registryAuth what the client sent as X-Registry-Auth, or empty
     */
    public void pull(String name, String platform, String registryAuth, Consumer<ImageProgress> progress)
            throws InterruptedException {
        Reference reference = reference(name).orLatest();
        pull.pull(reference, name, platform, credentials(registryAuth), progress);
        Map<String, String> labels = store.search(reference.canonical())
                .map(found -> found.variant().config().config().getLabelsMap())
                .orElse(Map.of());
        emitEvent("pull", reference.familiar(), reference.familiarRepository(), labels);
    }

    /** Returns what other nodes may have. */
    public PeerBlobProvider peerBlobs() {
        return shared;
    }

    /** Returns what is kept here for the cluster's registry. */
    public RegistryStore registry() {
        return registry;
    }

    /** Brings all tags of a repository. */
    public void pullAll(String repository, String platform, String registryAuth, Consumer<ImageProgress> progress)
            throws InterruptedException {
        Reference reference = reference(repository);
        List<String> tags;
        try {
            tags = registries.forPull(reference, credentials(registryAuth)).tags();
        } catch (RegistryException e) {
            throw ImagePull.toEngineException(reference, e);
        } catch (IOException e) {
            throw EngineException.internal(String.valueOf(e.getMessage()), e);
        }
        for (String tag : tags) {
            pull(reference.withTag(tag).familiar(), platform, registryAuth, progress);
        }
    }

    private static RegistryCredentials credentials(String registryAuth) {
        try {
            return RegistryCredentials.parse(registryAuth);
        } catch (IOException e) {
            throw EngineException.invalid(String.valueOf(e.getMessage()));
        }
    }

    /**
     * Sends an image to its registry.
     *
     * @param tag empty for all tags of the repository
     */
    public void push(
            String repository, String tag, String platform, String registryAuth, Consumer<ImageProgress> progress)
            throws InterruptedException {
        Reference named = reference(repository);
        if (!named.digest().isEmpty()) {
            throw EngineException.invalid("cannot push a digest reference");
        }
        List<Reference> all = new ArrayList<>();
        if (!tag.isEmpty() || !named.tag().isEmpty()) {
            all.add(tag.isEmpty() ? named : tagged(named, tag));
        } else {
            for (NameRecord each : store.names()) {
                if (!each.isDangling()) {
                    Reference other = each.reference();
                    if (other.repository().equals(named.repository())
                            && !other.tag().isEmpty()) {
                        all.add(other);
                    }
                }
            }
            if (all.isEmpty()) {
                throw EngineException.notFound(
                        "An image does not exist locally with the tag: " + named.familiarRepository());
            }
        }
        for (Reference each : all) {
            if (store.search(each.canonical()).isEmpty()) {
                throw EngineException.notFound(
                        "An image does not exist locally with the tag: " + each.familiarRepository());
            }
            push.push(each, platform, credentials(registryAuth), progress);
            store.search(each.canonical())
                    .ifPresent(found -> emitEvent(
                            "push",
                            each.familiar(),
                            each.familiarRepository(),
                            found.variant().config().config().getLabelsMap()));
        }
    }

    /**
     * Resolves an image in its registry, so that its layers can be fetched. The caller must close it.
     *
     * @param registryAuth what the client sent as X-Registry-Auth, or empty
     * @param insecure whether the registry is treated as if it were in {@code insecure-registries}
     */
    public RemoteImage open(String name, String registryAuth, boolean insecure)
            throws IOException, InterruptedException {
        return pull.open(reference(name).orLatest(), name, credentials(registryAuth), insecure);
    }

    /**
     * Takes in a content, unless it is here.
     *
     * @param from opens what it is read from
     * @param lease keeps it
     */
    public void ingest(ContentDescriptor content, Supplier<InputStream> from, Lease lease)
            throws IOException, InterruptedException {
        lease.addContent(content.digest());
        if (!store.contents().has(content.digest())) {
            try (InputStream in = from.get()) {
                store.contents()
                        .write(
                                "skep-take-" + UUID.randomUUID(),
                                content.digest(),
                                0,
                                content.size(),
                                in,
                                Map.of(),
                                lease.interceptor());
            }
        }
    }

    /** Returns bytes of a content that is here, from an offset on, fewer if it ends before. */
    public byte[] read(String digest, long offset, int length) throws IOException {
        return store.contents().read(digest, offset, length);
    }

    /**
     * Sends a manifest, or an index with its images and attestations, to a registry.
     *
     * @param name with a tag, or with the digest to push without a tag
     * @param insecure whether the registry is treated as if it were in {@code insecure-registries}
     */
    public void publish(ContentDescriptor target, String name, String registryAuth, boolean insecure)
            throws IOException, InterruptedException {
        push.publish(reference(name).orLatest(), target, credentials(registryAuth), insecure);
    }

    /** Opens a connection with the proxies that are set for registries; nothing was sent on it yet. */
    public HttpURLConnection connect(URI uri) throws IOException {
        return registries.open(uri, registries.settings().readTimeout());
    }

    private static Reference tagged(Reference name, String tag) {
        try {
            return name.withTag(tag);
        } catch (IllegalArgumentException e) {
            throw EngineException.invalid(String.valueOf(e.getMessage()));
        }
    }

    /** The descriptor and platforms of an image in a registry, obtained without pulling it. */
    public record Distribution(ImageDescriptor descriptor, List<ImagePlatform> platforms) {}

    /**
     * Finds out whether a registry knows a user.
     *
     * @param address of the registry; empty for Docker's own
     * @return what stands for the password from now on, or nothing
     */
    public String login(String address, RegistryCredentials credentials) throws InterruptedException {
        try {
            return registries.login(address, credentials);
        } catch (RegistryException e) {
            throw new EngineException(
                    e.kind() == RegistryException.Kind.DENIED
                            ? EngineException.Kind.UNAUTHORIZED
                            : EngineException.Kind.INTERNAL,
                    String.valueOf(e.getMessage()),
                    e);
        } catch (IOException | IllegalArgumentException e) {
            throw EngineException.internal("login to " + address + " failed: " + e.getMessage(), e);
        }
    }

    /**
     * Makes an image of what a container has become.
     *
     * @param config what containers of the image do, before the changes
     * @param repository a name, or empty for none
     * @param pause whether nothing in the container may run meanwhile
     * @param changes instructions as in a Dockerfile
     * @return the id of the image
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
        Optional<Reference> name = named(repository, tag);
        String id;
        try (CommitSource.PauseHandle _ = container.pauseForCommit(pause)) {
            id = new ImageCommit(store, archives)
                    .commit(
                            container.record(),
                            new ImageCommit.Options(name, config, author, comment, changes),
                            clock.instant().toString());
        }
        String shown = name.map(Reference::familiar).orElse("");
        if (!shown.isEmpty()) {
            emitEvent("tag", store.find(id), shown);
        }
        container.emitEvent("commit", Map.of("comment", comment, "imageID", id, "imageRef", shown));
        return id;
    }

    /**
     * The configuration and layers of a local image.
     *
     * @param name the full display name
     * @param config the image configuration
     * @param layers from the bottom up
     * @param diffIds the digests of the uncompressed layers
     */
    public record Components(
            String id,
            String name,
            String manifestDigest,
            OciJson config,
            List<ContentDescriptor> layers,
            List<String> diffIds) {}

    /**
     * Takes an image apart, for one that is built on it.
     *
     * @param platform such as linux/arm64, or empty for that of this host
     */
    public Components components(String name, String platform) {
        ResolvedImage found = store.named(name).orElseGet(() -> store.find(name));
        Variant variant = ImageStore.forPlatform(found, name, platform);
        try {
            store.unpack(variant);
            return new Components(
                    variant.id(),
                    Reference.isDigest(name) || variant.id().startsWith("sha256:" + name)
                            ? name
                            : reference(name).orLatest().canonical(),
                    variant.manifest().digest(),
                    OciJson.parse(store.contents().read(variant.id(), ImageConfig.BYTES_MAX)),
                    variant.document().layers(),
                    variant.config().diffIds());
        } catch (IOException e) {
            throw EngineException.internal("failed to read image " + name + ": " + e.getMessage(), e);
        }
    }

    /**
     * Makes an image of layers that are here.
     *
     * @param names none for an image that is known by its id
     * @param lease holds the layers
     * @return its id
     */
    public String create(NewImage image, List<String> names, Lease lease) throws InterruptedException {
        List<Reference> references =
                names.stream().map(name -> reference(name).orLatest()).toList();
        try {
            String id = archives.create(image, references.stream().findFirst(), lease);
            if (references.isEmpty()) {
                return id;
            }
            // By its id all images would be read.
            ResolvedImage found = store.named(references.getFirst().canonical())
                    .filter(each -> each.variant().id().equals(id))
                    .orElseGet(() -> store.find(id));
            references.stream().skip(1).forEach(each -> store.name(each.canonical(), found.target()));
            references.forEach(each -> emitEvent("tag", found, each.familiar()));
            return id;
        } catch (IOException e) {
            throw EngineException.internal("failed to store image: " + e.getMessage(), e);
        }
    }

    /** Keeps an index that was made; without names it is known by its digest. */
    public void tagIndex(ContentDescriptor target, List<String> names) {
        if (names.isEmpty()) {
            store.name(ImageStore.DANGLING + target.digest(), target);
        }
        for (String name : names) {
            store.name(reference(name).orLatest().canonical(), target);
            emitEvent("tag", store.find(name), name);
        }
    }

    /**
     * Writes an archive of one image.
     *
     * @param manifest of the image
     * @param names under which it is found in the archive
     * @param lists whether readers that do not know the OCI layout find it, too
     */
    public void export(ContentDescriptor manifest, List<String> names, boolean lists, OutputStream out)
            throws IOException {
        archives.export(
                manifest, names.stream().map(name -> reference(name).orLatest()).toList(), lists, out);
    }

    private static Optional<Reference> named(String repository, String tag) {
        if (repository.isEmpty()) {
            return Optional.empty();
        }
        Reference name = reference(repository);
        return Optional.of(tag.isEmpty() ? name.orLatest() : tagged(name, tag));
    }

    /** Asks the registry what a name stands for. */
    public Distribution distribution(String name, String registryAuth) throws InterruptedException {
        Reference reference = reference(name).orLatest();
        try (ImageFetcher repository = pull.registryFetcher(reference, credentials(registryAuth))) {
            Repository.RawManifest document = repository.resolve();
            ContentDescriptor descriptor = document.descriptor();
            List<ImagePlatform> platforms = new ArrayList<>();
            switch (document.parse()) {
                case ImageDocument.Index index ->
                    index.manifests().stream()
                            .filter(each -> !Attestations.isAttestation(each))
                            .flatMap(each -> each.platform().stream())
                            .forEach(each -> platforms.add(record(each)));
                case ImageDocument.Manifest manifest -> {
                    try (Repository.Download download =
                            repository.download(manifest.config().digest(), 0)) {
                        byte[] bytes = download.in().readNBytes(ImageConfig.BYTES_MAX);
                        platforms.add(record(ImageConfig.parse(bytes).platform()));
                    }
                }
            }
            return new Distribution(record(descriptor), platforms);
        } catch (RegistryException e) {
            throw switch (e.kind()) {
                case NOT_FOUND, DENIED -> ImagePull.toEngineException(reference, e);
                case UNAVAILABLE, INVALID -> EngineException.internal(String.valueOf(e.getMessage()), e);
            };
        } catch (IOException e) {
            throw EngineException.internal(String.valueOf(e.getMessage()), e);
        }
    }

    /** Gives an image another name. */
    public void tag(String source, String repository, String tag) {
        ResolvedImage found = store.find(source);
        Reference named = reference(repository);
        if (!named.digest().isEmpty()) {
            throw EngineException.invalid("refusing to create a tag with a digest reference");
        }
        Reference target = tag.isEmpty() ? named.orLatest() : tagged(named, tag);
        store.name(target.canonical(), found.target());
        emitEvent("tag", found, target.familiar());
    }

    /** Lists images, the newest first. */
    public List<ImageSummary> list(Filter filter, boolean sharedSize, boolean manifests) {
        List<ResolvedImage> all = store.all();
        Predicate<ResolvedImage> wanted = predicate(filter);
        Map<String, Integer> timesUsed = sharedSize ? timesUsed(all) : Map.of();
        List<User> containers = users.users();
        List<ImageSummary> summaries = new ArrayList<>();
        for (ResolvedImage found : all) {
            if (!wanted.test(found)) {
                continue;
            }
            Variant variant = found.variant();
            List<Long> sizes = store.layerBytes(variant);
            ImageSummary.Builder summary = ImageSummary.newBuilder()
                    .setContainers(using(found.variants(), containers).size())
                    .setCreated(created(variant.config()).getEpochSecond())
                    .setId(found.id())
                    .putAllLabels(variant.config().config().getLabelsMap())
                    .setTarget(record(found.target()))
                    .addAllRepoTags(shownTags(found, filter.references()))
                    .addAllRepoDigests(digests(found))
                    .setSharedSize(sharedSize ? sharedBytes(variant, sizes, timesUsed) : -1)
                    .setSize(sum(sizes));
            if (manifests) {
                summary.addAllManifests(manifests(found.target()));
            }
            summaries.add(summary.build());
        }
        summaries.sort(
                Comparator.comparingLong(ImageSummary::getCreated).reversed().thenComparing(ImageSummary::getId));
        return summaries;
    }

    private static List<User> using(List<Variant> variants, List<User> containers) {
        return containers.stream()
                .filter(each ->
                        variants.stream().anyMatch(variant -> variant.id().equals(each.imageId())))
                .toList();
    }

    /** Returns how many images there are, without looking at their layers. */
    public int count() {
        return store.all().size();
    }

    /** Returns the disk usage of all layers in bytes, counting shared layers once. */
    public long layerBytes() {
        Map<String, Long> bytes = new HashMap<>();
        for (ResolvedImage found : store.all()) {
            for (Variant variant : found.variants()) {
                List<Long> sizes = store.layerBytes(variant);
                List<String> chains = chains(variant);
                for (int i = 0; i < sizes.size(); i++) {
                    bytes.put(chains.get(i), sizes.get(i));
                }
            }
        }
        return sum(bytes.values());
    }

    private static long sum(Collection<Long> sizes) {
        return sizes.stream().mapToLong(Long::longValue).sum();
    }

    private static List<String> chains(Variant variant) {
        List<String> chains = new ArrayList<>();
        for (int i = 1; i <= variant.config().diffIds().size(); i++) {
            chains.add(LayerStore.chainId(variant.config().diffIds().subList(0, i)));
        }
        return chains;
    }

    private static Map<String, Integer> timesUsed(List<ResolvedImage> all) {
        Map<String, Integer> times = new HashMap<>();
        for (ResolvedImage found : all) {
            for (String chain : chains(found.variant())) {
                times.merge(chain, 1, Integer::sum);
            }
        }
        return times;
    }

    private static long sharedBytes(Variant variant, List<Long> sizes, Map<String, Integer> timesUsed) {
        List<String> chains = chains(variant);
        long shared = 0;
        for (int i = 0; i < chains.size(); i++) {
            if (timesUsed.getOrDefault(chains.get(i), 0) > 1) {
                shared += sizes.get(i);
            }
        }
        return shared;
    }

    private static List<String> tags(ResolvedImage found) {
        return found.names().stream()
                .filter(each -> !each.isDangling())
                .map(NameRecord::reference)
                .filter(each -> !each.tag().isEmpty())
                .map(Reference::familiar)
                .sorted()
                .toList();
    }

    private static List<String> shownTags(ResolvedImage found, List<String> references) {
        if (references.isEmpty()) {
            return tags(found);
        }
        return tags(found).stream()
                .filter(each -> references.stream().anyMatch(pattern -> matches(pattern, each)))
                .toList();
    }

    private static List<String> digests(ResolvedImage found) {
        return found.names().stream()
                .filter(each -> !each.isDangling())
                .map(NameRecord::reference)
                .filter(each -> !each.digest().isEmpty())
                .map(Reference::familiar)
                .sorted()
                .toList();
    }

    private Predicate<ResolvedImage> predicate(Filter filter) {
        List<Instant> before = filter.before().stream()
                .map(each -> created(store.find(each).variant().config()))
                .toList();
        List<Instant> since = filter.since().stream()
                .map(each -> created(store.find(each).variant().config()))
                .toList();
        return found -> {
            Instant created = created(found.variant().config());
            Map<String, String> labels = found.variant().config().config().getLabelsMap();
            return before.stream().allMatch(created::isBefore)
                    && since.stream().allMatch(created::isAfter)
                    && filter.until().stream().allMatch(created::isBefore)
                    && filter.dangling()
                            .map(wanted -> wanted == isDangling(found))
                            .orElse(true)
                    && filter.labels().stream().allMatch(each -> hasLabel(labels, each))
                    && filter.withoutLabels().stream().noneMatch(each -> hasLabel(labels, each))
                    && (filter.references().isEmpty()
                            || filter.references().stream().anyMatch(pattern -> matchesReference(found, pattern)));
        };
    }

    private static boolean isDangling(ResolvedImage found) {
        return tags(found).isEmpty() && digests(found).isEmpty();
    }

    private static boolean hasLabel(Map<String, String> labels, String wanted) {
        int equals = wanted.indexOf('=');
        return equals < 0
                ? labels.containsKey(wanted)
                : wanted.substring(equals + 1).equals(labels.get(wanted.substring(0, equals)));
    }

    private static boolean matchesReference(ResolvedImage found, String pattern) {
        return tags(found).stream().anyMatch(each -> matches(pattern, each))
                || digests(found).stream().anyMatch(each -> matches(pattern, each));
    }

    /** Compares a name, and the same without tag or digest, with a pattern of path segments. */
    private static boolean matches(String pattern, String name) {
        StringBuilder regex = new StringBuilder();
        for (int i = 0; i < pattern.length(); i++) {
            char each = pattern.charAt(i);
            switch (each) {
                case '*' -> regex.append("[^/]*");
                case '?' -> regex.append("[^/]");
                default -> regex.append(java.util.regex.Pattern.quote(String.valueOf(each)));
            }
        }
        return name.matches(regex.toString())
                || Reference.parse(name).familiarRepository().matches(regex.toString());
    }

    private static Instant created(ImageConfig config) {
        return time(config.created()).orElse(Instant.EPOCH);
    }

    private static Optional<Instant> time(String text) {
        try {
            return text.isEmpty()
                    ? Optional.empty()
                    : Optional.of(OffsetDateTime.parse(text).toInstant());
        } catch (DateTimeException e) {
            return Optional.empty();
        }
    }

    /** Whether there is an image with this name. */
    public boolean has(String name) {
        return store.named(name).isPresent();
    }

    /** Returns everything of an image. */
    public ImageInspect inspect(String name, String platform, boolean manifests) {
        ResolvedImage found = store.find(name);
        Variant variant = ImageStore.forPlatform(found, name, platform);
        ImageConfig config = variant.config();
        OciPlatform runsOn = config.platform();
        Instant tagged = found.names().stream()
                .filter(each -> !each.isDangling())
                .map(NameRecord::updated)
                .max(Comparator.naturalOrder())
                .orElse(Instant.EPOCH);
        ImageInspect.Builder inspect = ImageInspect.newBuilder()
                .setId(variant.id())
                .addAllRepoTags(tags(found))
                .addAllRepoDigests(digests(found))
                .setComment(config.comment())
                .setCreated(config.created())
                .setDockerVersion(config.dockerVersion())
                .setAuthor(config.author())
                .setConfig(config.config())
                .setArchitecture(runsOn.architecture())
                .setVariant(runsOn.variant())
                .setOs(runsOn.os())
                .setOsVersion(runsOn.version())
                .setSize(sum(store.layerBytes(variant)))
                .setGraphDriver(
                        ImageGraphDriver.newBuilder().setName(store.layers().snapshotter()))
                .setRootFs(ImageRootFs.newBuilder().setType("layers").addAllLayers(config.diffIds()))
                .setMetadata(ImageMetadata.newBuilder()
                        .setLastTagTime(tagged.equals(Instant.EPOCH) ? "0001-01-01T00:00:00Z" : tagged.toString()))
                .setTarget(record(found.target()));
        if (manifests) {
            inspect.addAllManifests(manifests(found.target()));
        }
        return inspect.build();
    }

    private List<ManifestSummary> manifests(ContentDescriptor target) {
        return switch (store.document(target).orElse(null)) {
            case ImageDocument.Index index ->
                index.manifests().stream().map(this::manifest).toList();
            case ImageDocument.Manifest manifest -> List.of(manifest(target));
            case null -> List.of();
        };
    }

    private ManifestSummary manifest(ContentDescriptor descriptor) {
        ManifestSummary.Builder summary =
                ManifestSummary.newBuilder().setId(descriptor.digest()).setTarget(record(descriptor));
        if (Attestations.isAttestation(descriptor)) {
            Optional<List<ContentDescriptor>> blobs = Attestations.blobs(store, descriptor);
            long size = blobs.map(all -> descriptor.size()
                            + all.stream().mapToLong(ContentDescriptor::size).sum())
                    .orElse(0L);
            return summary.setKind("attestation")
                    .setAvailable(blobs.isPresent())
                    .setSize(ManifestSize.newBuilder().setContent(size).setTotal(size))
                    .setAttestationData(
                            ManifestAttestationData.newBuilder().setSubject(Attestations.subject(descriptor)))
                    .build();
        }
        List<Variant> variants = store.variants(descriptor);
        summary.setKind("image").setAvailable(!variants.isEmpty());
        if (variants.isEmpty()) {
            // Clients rely on ImageData for every manifest of this kind, also one without a platform.
            return summary.setSize(ManifestSize.getDefaultInstance())
                    .setImageData(ManifestImageData.newBuilder()
                            .setPlatform(descriptor
                                    .platform()
                                    .map(Images::record)
                                    .orElse(ImagePlatform.getDefaultInstance()))
                            .setSize(UnpackedSize.getDefaultInstance()))
                    .build();
        }
        Variant variant = variants.getFirst();
        long packed = descriptor.size()
                + variant.document().children().stream()
                        .mapToLong(ContentDescriptor::size)
                        .sum();
        long unpacked = sum(store.layerBytes(variant));
        return summary.setSize(ManifestSize.newBuilder().setContent(packed).setTotal(packed + unpacked))
                .setImageData(ManifestImageData.newBuilder()
                        .setPlatform(record(variant.config().platform()))
                        .setSize(UnpackedSize.newBuilder().setUnpacked(unpacked))
                        .addAllContainers(users.users().stream()
                                .filter(each -> each.imageId().equals(variant.id()))
                                .map(User::containerId)
                                .toList()))
                .build();
    }

    private static ImageDescriptor record(ContentDescriptor descriptor) {
        ImageDescriptor.Builder record = ImageDescriptor.newBuilder()
                .setMediaType(descriptor.mediaType())
                .setDigest(descriptor.digest())
                .setSize(descriptor.size())
                .putAllAnnotations(descriptor.annotations());
        descriptor.platform().ifPresent(platform -> record.setPlatform(record(platform)));
        return record.build();
    }

    private static ImagePlatform record(OciPlatform platform) {
        return ImagePlatform.newBuilder()
                .setArchitecture(platform.architecture())
                .setOs(platform.os())
                .setOsVersion(platform.version())
                .addAllOsFeatures(platform.features())
                .setVariant(platform.variant())
                .build();
    }

    /** Returns how an image was made, the last step first. */
    public List<ImageHistory> history(String name, String platform) {
        ResolvedImage found = store.find(name);
        Variant variant = ImageStore.forPlatform(found, name, platform);
        List<Long> sizes = store.layerBytes(variant);
        List<ImageHistory> steps = new ArrayList<>();
        int layer = 0;
        for (ImageConfig.History step : variant.config().history()) {
            long size = step.empty() || layer >= sizes.size() ? 0 : sizes.get(layer++);
            steps.add(ImageHistory.newBuilder()
                    .setComment(step.comment())
                    .setCreated(
                            time(step.created()).map(Instant::getEpochSecond).orElse(0L))
                    .setCreatedBy(step.createdBy())
                    .setId("<missing>")
                    .setSize(size)
                    .build());
        }
        if (steps.isEmpty()) {
            steps.add(ImageHistory.newBuilder().setSize(sum(sizes)).build());
        }
        steps.set(
                steps.size() - 1,
                steps.getLast().toBuilder()
                        .setId(variant.id())
                        .addAllTags(tags(found))
                        .build());
        return steps.reversed();
    }

    /**
     * Takes away a name or an image.
     *
     * <p>A name goes alone while the image has others; with the last one goes the image, unless a container needs it.
     * An id takes away the image and all its names, when these are of one repository.
     *
     * @param force although a container that does not run needs it, or it has several names
     */
    public synchronized List<ImageDeletion> remove(String name, boolean force) {
        ResolvedImage found = store.find(name);
        List<ImageDeletion> done = new ArrayList<>();
        Optional<NameRecord> given = named(found, name);
        String shortId = shortId(found.id());
        List<User> needing = using(found.variants(), users.users());
        if (given.isPresent()) {
            List<NameRecord> going = new ArrayList<>(List.of(given.get()));
            going.addAll(orphanedDigests(found, given.get()));
            boolean last = found.names().stream().noneMatch(each -> !each.isDangling() && !going.contains(each));
            if (last && !force && !needing.isEmpty()) {
                throw EngineException.conflict("conflict: unable to remove repository reference \""
                        + (Reference.isDigest(name) ? name : reference(name).familiar())
                        + "\" (must force) - container "
                        + shortId(needing.getFirst().containerId()) + " is using its referenced image " + shortId);
            }
            boolean kept = !last || needing.stream().anyMatch(User::running);
            untag(found, going, kept, done);
            if (!kept) {
                delete(found, going, done);
            }
            return done;
        }
        List<NameRecord> shown =
                found.names().stream().filter(each -> !each.isDangling()).toList();
        Set<String> repositories = new HashSet<>();
        shown.forEach(each -> repositories.add(each.reference().repository()));
        long tags =
                shown.stream().filter(each -> !each.reference().tag().isEmpty()).count();
        needing.stream().filter(User::running).findFirst().ifPresent(user -> {
            throw EngineException.conflict("conflict: unable to delete " + shortId
                    + " (cannot be forced) - image is being used by running container " + shortId(user.containerId()));
        });
        if (!force && (repositories.size() > 1 || tags > 1)) {
            throw EngineException.conflict("conflict: unable to delete " + shortId
                    + " (must be forced) - image is referenced in multiple repositories");
        }
        if (!force && !needing.isEmpty()) {
            throw EngineException.conflict("conflict: unable to delete " + shortId
                    + " (must be forced) - image is being used by stopped container "
                    + shortId(needing.getFirst().containerId()));
        }
        untag(found, found.names(), false, done);
        delete(found, found.names(), done);
        return done;
    }

    /** Removes some platforms of an image; the image keeps its names and its digest unless no platform is left. */
    public synchronized List<ImageDeletion> removePlatforms(String name, List<String> platforms, boolean force) {
        ResolvedImage found = store.find(name);
        List<Variant> going = platforms.stream()
                .map(platform -> ImageStore.forPlatform(found, name, platform))
                .distinct()
                .toList();
        String conflict = "conflict: unable to delete " + name;
        if (!force) {
            throw EngineException.conflict(
                    conflict + " (must be forced) - the platform is removed from every tag of this image");
        }
        using(going, users.users()).stream().filter(User::running).findFirst().ifPresent(user -> {
            throw EngineException.conflict(conflict + " (cannot be forced) - image is being used by running container "
                    + shortId(user.containerId()));
        });
        if (going.size() == found.variants().size()) {
            return remove(found.id(), true);
        }
        List<String> manifests =
                going.stream().map(each -> each.manifest().digest()).toList();
        store.removeManifests(found.target(), manifests);
        going.forEach(each ->
                emitEvent("delete", each.id(), each.id(), each.config().config().getLabelsMap()));
        return manifests.stream()
                .map(each -> ImageDeletion.newBuilder().setDeleted(each).build())
                .toList();
    }

    private static String shortId(String id) {
        String digits = id.startsWith("sha256:") ? id.substring("sha256:".length()) : id;
        return digits.substring(0, Math.min(SHORT_ID_LENGTH, digits.length()));
    }

    /** Returns the name that was given, unless it is an id. */
    private static Optional<NameRecord> named(ResolvedImage found, String text) {
        try {
            String canonical = Reference.parse(text).orLatest().canonical();
            return found.names().stream()
                    .filter(each -> each.name().equals(canonical))
                    .findFirst();
        } catch (IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    /** Returns the names with a digest that mean nothing any more without the last tag of their repository. */
    private static List<NameRecord> orphanedDigests(ResolvedImage found, NameRecord going) {
        Reference reference = going.reference();
        if (!reference.digest().isEmpty()) {
            return List.of();
        }
        List<NameRecord> same = found.names().stream()
                .filter(each -> !each.isDangling()
                        && !each.equals(going)
                        && each.reference().repository().equals(reference.repository()))
                .toList();
        return same.stream().allMatch(each -> each.reference().tag().isEmpty()) ? same : List.of();
    }

    private void untag(ResolvedImage found, List<NameRecord> going, boolean keep, List<ImageDeletion> done) {
        if (keep) {
            store.removeNames(going, true);
        }
        for (NameRecord each : going) {
            if (!each.isDangling()) {
                String familiar = each.reference().familiar();
                done.add(ImageDeletion.newBuilder().setUntagged(familiar).build());
                emitEvent("untag", found, found.id());
            }
        }
    }

    /** Takes the last names away, and with them what nothing else needs. */
    private void delete(ResolvedImage found, List<NameRecord> going, List<ImageDeletion> done) {
        Set<String> before = new HashSet<>();
        found.variants().forEach(each -> before.addAll(chains(each)));
        store.removeNames(going, false);
        done.add(ImageDeletion.newBuilder().setDeleted(found.id()).build());
        Set<String> needed = new HashSet<>();
        store.all().forEach(each -> each.variants().forEach(variant -> needed.addAll(chains(variant))));
        for (String chain : chains(found.variant()).reversed()) {
            if (before.contains(chain)
                    && !needed.contains(chain)
                    && !store.layers().has(chain)) {
                done.add(ImageDeletion.newBuilder().setDeleted(chain).build());
            }
        }
        emitEvent("delete", found, found.id());
    }

    /**
     * Takes away images that no container needs.
     *
     * @param filter which; those without a name unless it says otherwise
     */
    public ImagePruneReport prune(Filter filter) {
        boolean onlyDangling = filter.dangling().orElse(true);
        Predicate<ResolvedImage> wanted = predicate(new Filter(
                filter.before(),
                filter.since(),
                onlyDangling ? Optional.of(true) : Optional.empty(),
                filter.labels(),
                filter.withoutLabels(),
                filter.references(),
                filter.until()));
        ImagePruneReport.Builder report = ImagePruneReport.newBuilder();
        long before = layerBytes();
        for (ResolvedImage found : store.all()) {
            Set<String> ids = new HashSet<>();
            found.variants().forEach(each -> ids.add(each.id()));
            boolean needed = users.users().stream().anyMatch(each -> ids.contains(each.imageId()));
            if (!needed && wanted.test(found)) {
                try {
                    report.addAllImagesDeleted(remove(found.id(), true));
                } catch (EngineException e) {
                    // Somebody began to need it, or took it away; both are fine.
                    if (e.kind() != EngineException.Kind.CONFLICT && e.kind() != EngineException.Kind.NOT_FOUND) {
                        throw e;
                    }
                }
            }
        }
        if (report.getImagesDeletedCount() > 0) {
            report.setSpaceReclaimed(Math.max(0, before - layerBytes()));
        }
        events.accept(new EngineEvent(
                "image", "prune", "", Map.of("reclaimed", Long.toString(report.getSpaceReclaimed())), clock.instant()));
        return report.build();
    }

    /**
     * Writes images as an archive that Docker reads.
     *
     * @param platforms empty for all that are there
     */
    public void save(List<String> names, List<String> platforms, OutputStream out) throws IOException {
        List<ImageArchives.Selection> chosen = archives.select(names, platforms);
        archives.save(chosen, out);
        chosen.forEach(each -> emitEvent("save", each.found(), each.found().id()));
    }

    /** Finds out whether {@link #save} will find everything. */
    public void requireSavable(List<String> names, List<String> platforms) {
        archives.select(names, platforms);
    }

    /**
     * Takes in an archive of images, packed or not.
     *
     * @param platforms empty for all that are in it
     */
    public void load(InputStream in, List<String> platforms, Consumer<ImageProgress> progress)
            throws InterruptedException {
        for (String loaded : archives.load(in, platforms, progress)) {
            store.search(loaded).ifPresent(found -> emitEvent("load", found, loaded));
        }
    }

    /**
     * Makes an image of an archive of files, packed or not.
     *
     * @param repository empty for an image without name
     * @param changes instructions as in a Dockerfile
     * @return its id
     */
    public String importFiles(
            InputStream in, String repository, String tag, String platform, List<String> changes, String message)
            throws InterruptedException {
        Optional<Reference> name = named(repository, tag);
        String id = archives.importFiles(in, name, platform, changes, message);
        ResolvedImage found = store.find(id);
        emitEvent("import", found, name.map(Reference::familiar).orElse(id));
        return id;
    }
}
