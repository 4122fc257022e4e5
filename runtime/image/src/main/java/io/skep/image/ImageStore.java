package io.skep.image;

import com.google.protobuf.ByteString;
import com.google.protobuf.FieldMask;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.skep.common.EngineException;
import io.skep.common.Times;
import io.skep.containerd.Containerd;
import io.skep.containerd.ContentStore;
import io.skep.containerd.LayerStore;
import io.skep.containerd.Lease;
import io.skep.containerd.images.CreateImageRequest;
import io.skep.containerd.images.DeleteImageRequest;
import io.skep.containerd.images.GetImageRequest;
import io.skep.containerd.images.ListImagesRequest;
import io.skep.containerd.images.UpdateImageRequest;
import io.skep.containerd.types.Descriptor;
import io.skep.image.distribution.Repository;
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.ImageConfig;
import io.skep.image.oci.ImageDocument;
import io.skep.image.oci.OciPlatform;
import io.skep.image.oci.Reference;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores image names and content in containerd.
 *
 * <p>A record in containerd's image service maps a name to a manifest or an index. It is a root for containerd's
 * garbage collector, which follows labels: index → manifests → configuration and layers, configuration → top snapshot.
 * containerd deletes whatever is not reachable from a name, a container or a lease. This class therefore counts no
 * references, and the write order makes a crash harmless: layers, configuration, manifest and index are written in that
 * order under a lease, and the name last. <b>A stored manifest therefore always has all its blobs.</b>
 *
 * <p>There are three kinds of name: a tag; a digest, by which a registry knows the image; and {@link #DANGLING} plus a
 * digest, for an image that is kept after its name was moved to another image or removed.
 *
 * <p>An image ID is the digest of the image configuration. An index has one ID per platform, and its name resolves to
 * the image that best matches this host.
 *
 * <p>Thread-safe. Names change under {@link #changes}, so that concurrent changes cannot miss that an image has lost
 * its last name.
 */
public final class ImageStore implements ImageSource {
    static final String DANGLING = "skep.dangling/image@";
    /** Starts the name of an image that has been removed, and that {@link HeldImages} keeps out of sight. */
    static final String HELD = "skep.held/image@";

    private static final Logger LOG = LoggerFactory.getLogger(ImageStore.class);
    private static final int CACHE_MAX = 256;
    private static final int INDEX_DEPTH_MAX = 3;
    private static final int ID_PREFIX_LENGTH_MIN = 1;
    static final String REFERS_TO_CONTENT = "containerd.io/gc.ref.content.";
    private static final String REFERS_TO_SNAPSHOT = "containerd.io/gc.ref.snapshot.";
    private static final String HEXADECIMAL = "[a-f0-9]{1,64}";
    private static final String SHA256 = "sha256:";

    private final Containerd containerd;
    private final ContentStore contents;
    private final LayerStore layers;
    private final InstantSource clock;
    private final OciPlatform host = OciPlatform.host();
    private final ReentrantLock changes = new ReentrantLock();
    private volatile Supplier<Set<String>> heldIds = Set::of;

    /** These caches need no invalidation, because content is immutable. */
    private final Map<String, ImageDocument> documents = cache();

    private final Map<String, ImageConfig> configs = cache();
    private final Map<String, Long> usageBytes = cache();

    /** A name and the manifest or index that it points to. */
    record NameRecord(String name, ContentDescriptor target, Instant updated) {
        boolean isDangling() {
            return name.startsWith(DANGLING);
        }

        /** Returns the name, which must not be dangling. */
        Reference reference() {
            return Reference.parse(name);
        }
    }

    /** A completely stored image for one platform. */
    record Variant(ContentDescriptor manifest, ImageDocument.Manifest document, ImageConfig config) {
        String id() {
            return document.config().digest();
        }

        String chainId() {
            return LayerStore.chainId(config.diffIds());
        }

        /** Returns the chain ID of each layer, from the bottom up. */
        List<String> chainIds() {
            List<String> chainIds = new ArrayList<>();
            for (int i = 1; i <= config.diffIds().size(); i++) {
                chainIds.add(LayerStore.chainId(config.diffIds().subList(0, i)));
            }
            return chainIds;
        }

        Map<String, String> labels() {
            return config.config().getLabelsMap();
        }

        /** Returns the containers that were created from one of the variants. */
        static List<ImageUsers.User> usersOf(List<Variant> variants, List<ImageUsers.User> containers) {
            return containers.stream()
                    .filter(each ->
                            variants.stream().anyMatch(variant -> variant.id().equals(each.imageId())))
                    .toList();
        }
    }

    /**
     * The result of an image lookup.
     *
     * @param names all names of the image, including dangling ones
     * @param variants all stored platforms, the best match for this host first
     * @param variant the selected platform
     */
    record ResolvedImage(ContentDescriptor target, List<NameRecord> names, List<Variant> variants, Variant variant) {
        String id() {
            return variant.id();
        }

        /** Returns the names with a tag, in their familiar form and sorted. */
        List<String> tags() {
            return familiarNames(each -> !each.tag().isEmpty());
        }

        /** Returns the names with a digest, in their familiar form and sorted. */
        List<String> digests() {
            return familiarNames(each -> !each.digest().isEmpty());
        }

        /** As in Docker, an image that has only a digest is dangling too. */
        boolean isDangling() {
            return tags().isEmpty();
        }

        private List<String> familiarNames(Predicate<Reference> selected) {
            return names.stream()
                    .filter(each -> !each.isDangling())
                    .map(NameRecord::reference)
                    .filter(selected)
                    .map(Reference::familiar)
                    .sorted()
                    .toList();
        }
    }

    public ImageStore(Containerd containerd, LayerStore layers, InstantSource clock) {
        this.containerd = containerd;
        this.contents = new ContentStore(containerd);
        this.layers = layers;
        this.clock = clock;
        layers.setBlobLocator(this::blobOf);
    }

    /** Returns the blob of the topmost layer of a chain, if an image has it. */
    private Optional<Descriptor> blobOf(String chainId) {
        for (NameRecord named : names()) {
            for (Variant variant : variants(named.target())) {
                List<String> diffIds = variant.config().diffIds();
                List<ContentDescriptor> blobs = variant.document().layers();
                for (int i = 0; i < Math.min(diffIds.size(), blobs.size()); i++) {
                    if (LayerStore.chainId(diffIds.subList(0, i + 1)).equals(chainId)) {
                        return Optional.of(descriptor(blobs.get(i)));
                    }
                }
            }
        }
        return Optional.empty();
    }

    private static <T> Map<String, T> cache() {
        return Collections.synchronizedMap(new LinkedHashMap<>(16, 0.75f, true) {
            @Override
            protected boolean removeEldestEntry(Map.Entry<String, T> eldest) {
                return size() > CACHE_MAX;
            }
        });
    }

    ContentStore contents() {
        return contents;
    }

    Containerd containerd() {
        return containerd;
    }

    LayerStore layers() {
        return layers;
    }

    public Lease lease(String purpose) {
        return Lease.create(containerd, purpose, clock.instant());
    }

    List<NameRecord> names() {
        return namesWithHeld().stream()
                .filter(each -> !each.name().startsWith(HELD))
                .toList();
    }

    List<NameRecord> namesWithHeld() {
        return containerd.images().list(ListImagesRequest.getDefaultInstance()).getImagesList().stream()
                .map(ImageStore::named)
                .toList();
    }

    void setHeldIds(Supplier<Set<String>> ids) {
        heldIds = ids;
    }

    boolean isHeld(ContentDescriptor target) {
        Set<String> ids = heldIds.get();
        return !ids.isEmpty() && variants(target).stream().anyMatch(each -> ids.contains(each.id()));
    }

    Optional<NameRecord> name(String name) {
        GetImageRequest request = GetImageRequest.newBuilder().setName(name).build();
        return Containerd.ignoreNotFound(() -> containerd.images().get(request))
                .map(answer -> named(answer.getImage()));
    }

    private static NameRecord named(io.skep.containerd.images.Image image) {
        Descriptor target = image.getTarget();
        return new NameRecord(
                image.getName(),
                new ContentDescriptor(target.getMediaType(), target.getDigest(), target.getSize()),
                Times.of(image.getUpdatedAt()));
    }

    /** Points a name at a target. An image that thereby loses its last name becomes dangling. */
    void name(String name, ContentDescriptor target) {
        changes.lock();
        try {
            Optional<NameRecord> before = name(name);
            if (before.isPresent() && !before.get().target().digest().equals(target.digest())) {
                keepAsDangling(before.get());
            }
            put(name, target);
            if (!name.startsWith(DANGLING)) {
                drop(DANGLING + target.digest(), false);
            }
        } finally {
            changes.unlock();
        }
    }

    /** Returns whether the name already points to the target, and updates its timestamp if so. */
    boolean touchIfUnchanged(String name, ContentDescriptor target) {
        changes.lock();
        try {
            boolean same = name(name)
                    .filter(each -> each.target().digest().equals(target.digest()))
                    .isPresent();
            if (same) {
                update(record(name, target));
            }
            return same;
        } finally {
            changes.unlock();
        }
    }

    /** Adds a dangling name to an image that is about to lose its only name. */
    private void keepAsDangling(NameRecord losing) {
        List<Variant> held = variants(losing.target());
        if (held.isEmpty()) {
            return;
        }
        String id = best(held).id();
        boolean named =
                names().stream().anyMatch(each -> !each.name().equals(losing.name()) && hasVariant(each.target(), id));
        if (!named) {
            put(DANGLING + losing.target().digest(), losing.target());
        }
    }

    private boolean hasVariant(ContentDescriptor target, String id) {
        // Called for every image; the cache rules out most of them without a containerd call.
        if (documents.get(target.digest()) instanceof ImageDocument.Manifest known
                && !known.config().digest().equals(id)) {
            return false;
        }
        return variants(target).stream().anyMatch(each -> each.id().equals(id));
    }

    private static io.skep.containerd.images.Image record(String name, ContentDescriptor target) {
        return io.skep.containerd.images.Image.newBuilder()
                .setName(name)
                .setTarget(descriptor(target))
                .build();
    }

    private void put(String name, ContentDescriptor target) {
        try {
            var _ = containerd
                    .images()
                    .create(CreateImageRequest.newBuilder()
                            .setImage(record(name, target))
                            .build());
        } catch (StatusRuntimeException e) {
            if (e.getStatus().getCode() != Status.Code.ALREADY_EXISTS) {
                throw e;
            }
            update(record(name, target));
        }
    }

    private void update(io.skep.containerd.images.Image image) {
        var _ = containerd
                .images()
                .update(UpdateImageRequest.newBuilder()
                        .setImage(image)
                        .setUpdateMask(FieldMask.newBuilder().addPaths("target"))
                        .build());
    }

    public static Descriptor descriptor(ContentDescriptor content) {
        return Descriptor.newBuilder()
                .setMediaType(content.mediaType())
                .setDigest(content.digest())
                .setSize(content.size())
                .build();
    }

    /**
     * Removes names.
     *
     * @param keep whether an image that loses its last name is retained as dangling
     */
    void removeNames(List<NameRecord> names, boolean keep) {
        changes.lock();
        try {
            for (int i = 0; i < names.size(); i++) {
                if (keep) {
                    keepAsDangling(names.get(i));
                } else if (isHeld(names.get(i).target())) {
                    put(HELD + names.get(i).target().digest(), names.get(i).target());
                }
                // The last deletion waits for garbage collection.
                drop(names.get(i).name(), !keep && i == names.size() - 1);
            }
        } finally {
            changes.unlock();
        }
    }

    /**
     * Drops an index's references to manifests and their attestations, and deletes those that nothing else references.
     */
    void removeManifests(ContentDescriptor index, List<String> manifests) {
        List<ContentDescriptor> entries =
                document(index).map(ImageDocument::children).orElse(List.of());
        Map<String, String> labels = gcLabels(
                entries,
                each -> manifests.contains(
                        Attestations.isAttestation(each) ? Attestations.subject(each) : each.digest()));
        if (labels.isEmpty()) {
            throw EngineException.invalid("cannot remove one platform of a nested index: remove the whole image");
        }
        labels.replaceAll((_, _) -> "");
        contents.label(index.digest(), labels);
        lease("release " + index.digest()).release(true);
    }

    private void drop(String name, boolean collect) {
        DeleteImageRequest request =
                DeleteImageRequest.newBuilder().setName(name).setSync(collect).build();
        var _ = Containerd.ignoreNotFound(() -> containerd.images().delete(request));
    }

    /** Reads a stored manifest or index; empty if it is missing or unreadable. */
    Optional<ImageDocument> document(ContentDescriptor content) {
        if (!contents.has(content.digest())) {
            return Optional.empty();
        }
        ImageDocument known = documents.get(content.digest());
        if (known != null) {
            return Optional.of(known);
        }
        try {
            ImageDocument read =
                    ImageDocument.parse(content.mediaType(), contents.read(content.digest(), ImageDocument.BYTES_MAX));
            documents.put(content.digest(), read);
            return Optional.of(read);
        } catch (IOException e) {
            LOG.warn("image: failed to read manifest {}: {}", content.digest(), e.getMessage());
            return Optional.empty();
        }
    }

    /** Returns the bytes of a manifest or an index, if it is stored here. */
    Optional<Repository.RawManifest> storedManifest(Repository.Head head) {
        try {
            if (!contents.has(head.digest())) {
                return Optional.empty();
            }
            byte[] bytes = contents.read(head.digest(), ImageDocument.BYTES_MAX);
            return Optional.of(new Repository.RawManifest(
                    ContentDescriptor.of(head.mediaType(), bytes), ByteString.copyFrom(bytes)));
        } catch (IOException e) {
            // It was just garbage-collected, or is too large to be a manifest.
            LOG.debug("image: ignoring stored manifest {}: {}", head.digest(), e.getMessage());
            return Optional.empty();
        }
    }

    private Optional<ImageConfig> config(ContentDescriptor content) {
        ImageConfig known = configs.get(content.digest());
        if (known != null) {
            return Optional.of(known);
        }
        try {
            ImageConfig read = ImageConfig.parse(contents.read(content.digest(), ImageConfig.BYTES_MAX));
            configs.put(content.digest(), read);
            return Optional.of(read);
        } catch (IOException e) {
            LOG.warn("image: failed to read configuration {}: {}", content.digest(), e.getMessage());
            return Optional.empty();
        }
    }

    /** Returns the stored platform variants of a target, the best match for this host first. */
    List<Variant> variants(ContentDescriptor target) {
        List<Variant> all = new ArrayList<>();
        collect(target, 0, all);
        // The sort is stable, so variants that cannot run on this host stay in index order.
        all.sort(Comparator.comparingInt(each -> host.distance(each.config().platform(), true)));
        return all;
    }

    private void collect(ContentDescriptor content, int depth, List<Variant> all) {
        ImageDocument document = document(content).orElse(null);
        switch (document) {
            case ImageDocument.Manifest manifest ->
                config(manifest.config()).ifPresent(config -> all.add(new Variant(content, manifest, config)));
            case ImageDocument.Index index -> {
                if (depth < INDEX_DEPTH_MAX) {
                    index.manifests().stream()
                            .filter(each -> !Attestations.isAttestation(each))
                            .forEach(each -> collect(each, depth + 1, all));
                }
            }
            case null -> {
                // Not fetched, as it is for another platform.
            }
        }
    }

    private static Variant best(List<Variant> variants) {
        return variants.getFirst();
    }

    /**
     * Finds an image.
     *
     * @param reference a name, digest, id or id prefix
     * @throws EngineException NOT_FOUND, with Docker's error message, if it does not exist
     */
    ResolvedImage find(String reference) {
        return search(reference)
                .orElseThrow(() -> EngineException.notFound("No such image: " + displayName(reference)));
    }

    Optional<ResolvedImage> search(String reference) {
        Optional<Reference> parsed = parse(reference);
        if (parsed.isPresent() && !Reference.isDigest(reference)) {
            Optional<ResolvedImage> named = byName(parsed.get().orLatest());
            if (named.isPresent()) {
                return named;
            }
        }
        String hexadecimal = reference.startsWith(SHA256) ? reference.substring(SHA256.length()) : reference;
        return hexadecimal.length() >= ID_PREFIX_LENGTH_MIN && hexadecimal.matches(HEXADECIMAL)
                ? byId(SHA256 + hexadecimal)
                : Optional.empty();
    }

    private static Optional<Reference> parse(String reference) {
        try {
            return Optional.of(Reference.parse(reference));
        } catch (IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    private static String displayName(String reference) {
        return Reference.isDigest(reference)
                ? reference
                : parse(reference).map(each -> each.orLatest().familiar()).orElse(reference);
    }

    /** Looks up an image by name without collecting its other names, which is enough for using it. */
    Optional<ResolvedImage> named(String reference) {
        return Reference.isDigest(reference)
                ? Optional.empty()
                : parse(reference).flatMap(each -> findExact(each.orLatest())).flatMap(this::alone);
    }

    private Optional<ResolvedImage> alone(NameRecord named) {
        List<Variant> variants = variants(named.target());
        return variants.isEmpty()
                ? Optional.empty()
                : Optional.of(new ResolvedImage(named.target(), List.of(named), variants, best(variants)));
    }

    private Optional<ResolvedImage> byName(Reference reference) {
        return findExact(reference)
                .flatMap(this::alone)
                .map(each -> found(each.target(), each.variants(), each.variant(), names()));
    }

    private Optional<NameRecord> findExact(Reference reference) {
        Optional<NameRecord> exact = name(reference.canonical());
        if (exact.isEmpty() && !reference.digest().isEmpty()) {
            // An image loaded from an archive has no digest reference, but may still match the digest.
            exact = names().stream()
                    .filter(each -> !each.isDangling()
                            && each.reference().repository().equals(reference.repository())
                            && (each.target().digest().equals(reference.digest())
                                    || variants(each.target()).stream()
                                            .anyMatch(variant ->
                                                    variant.manifest().digest().equals(reference.digest()))))
                    .findFirst()
                    // A service may be pinned to a built image whose tag has gone to the next build.
                    .or(() -> name(DANGLING + reference.digest()));
        }
        return exact;
    }

    private ResolvedImage found(
            ContentDescriptor target, List<Variant> variants, Variant variant, List<NameRecord> all) {
        List<NameRecord> names = all.stream()
                .filter(each -> {
                    List<Variant> held = variants(each.target());
                    return !held.isEmpty() && best(held).id().equals(variant.id());
                })
                .toList();
        if (names.isEmpty()) {
            names = all.stream()
                    .filter(each -> hasVariant(each.target(), variant.id()))
                    .toList();
        }
        return new ResolvedImage(target, names, variants, variant);
    }

    private Optional<ResolvedImage> byId(String beginning) {
        List<NameRecord> all = names();
        Optional<ResolvedImage> result = Optional.empty();
        for (NameRecord named : all) {
            List<Variant> variants = variants(named.target());
            if (variants.isEmpty()) {
                continue;
            }
            Variant variant = variants.stream()
                    .filter(each -> each.id().startsWith(beginning))
                    .findFirst()
                    .orElse(
                            named.target().digest().startsWith(beginning)
                                    ? best(variants)
                                    : variants.stream()
                                            .filter(each ->
                                                    each.manifest().digest().equals(beginning))
                                            .findFirst()
                                            .orElse(null));
            if (variant == null || (result.isPresent() && result.get().id().equals(variant.id()))) {
                continue;
            }
            if (result.isPresent()) {
                throw EngineException.notFound(
                        "multiple images match ID prefix " + beginning + ": use a longer prefix");
            }
            result = Optional.of(found(named.target(), variants, variant, all));
        }
        return result;
    }

    /** Returns each image once, with all its names. */
    List<ResolvedImage> all() {
        List<NameRecord> names = names();
        Map<String, ResolvedImage> byId = new LinkedHashMap<>();
        for (NameRecord named : names) {
            List<Variant> variants = variants(named.target());
            if (!variants.isEmpty()) {
                byId.merge(
                        best(variants).id(),
                        new ResolvedImage(named.target(), List.of(named), variants, best(variants)),
                        ImageStore::merged);
            }
        }
        return List.copyOf(byId.values());
    }

    private static ResolvedImage merged(ResolvedImage one, ResolvedImage other) {
        List<NameRecord> names = new ArrayList<>(one.names());
        names.addAll(other.names());
        // An index carries more information than one of its manifests.
        ResolvedImage wider = other.variants().size() > one.variants().size() ? other : one;
        return new ResolvedImage(wider.target(), names, wider.variants(), wider.variant());
    }

    /** Returns the variant for a platform. */
    static Variant forPlatform(ResolvedImage found, String reference, String platform) {
        if (platform.isEmpty()) {
            return found.variant();
        }
        OciPlatform wanted = platform(platform);
        return found.variants().stream()
                .filter(each -> wanted.distance(each.config().platform(), false) != OciPlatform.UNUSABLE)
                .min(Comparator.comparingInt(
                        each -> wanted.distance(each.config().platform(), false)))
                .orElseThrow(() -> EngineException.notFound("image with reference " + displayName(reference)
                        + " was found but its platform ("
                        + found.variant().config().platform()
                        + ") does not match the specified platform (" + wanted + ")"));
    }

    static OciPlatform platform(String text) {
        try {
            return OciPlatform.parse(text);
        } catch (IllegalArgumentException e) {
            throw EngineException.invalid(String.valueOf(e.getMessage()));
        }
    }

    @Override
    public Image require(String reference, String platform) {
        ResolvedImage found = named(reference).orElseGet(() -> find(reference));
        Variant variant = forPlatform(found, reference, platform);
        try {
            unpack(variant);
        } catch (IOException e) {
            throw EngineException.internal(
                    "failed to unpack image " + displayName(reference) + ": " + e.getMessage(), e);
        }
        return new Image(
                variant.id(),
                variant.manifest().digest(),
                variant.config().config(),
                variant.chainId(),
                variant.config().platform().toString());
    }

    /** Unpacks an image that is not unpacked, as after a change of the snapshotter, and repairs a damaged one. */
    void unpack(Variant variant) throws IOException {
        if (variant.config().diffIds().isEmpty() || layers.has(variant.chainId())) {
            layers.verify(variant.chainId());
            return;
        }
        Lease lease = lease("unpack " + variant.id());
        try {
            layers.unpack(
                    variant.document().layers().stream()
                            .map(ImageStore::descriptor)
                            .toList(),
                    variant.config().diffIds(),
                    lease);
            referenceSnapshot(variant.document().config(), variant.config());
        } finally {
            lease.release(false);
        }
    }

    /**
     * Adds a garbage collection reference from an image's configuration to its top snapshot, which protects its
     * parents.
     */
    void referenceSnapshot(ContentDescriptor configuration, ImageConfig config) {
        if (!config.diffIds().isEmpty()) {
            contents.label(
                    configuration.digest(),
                    Map.of(REFERS_TO_SNAPSHOT + layers.snapshotter(), LayerStore.chainId(config.diffIds())));
        }
    }

    /** Stores a manifest or index. All children that are to be stored must exist already. */
    void store(ContentDescriptor content, byte[] bytes, ImageDocument document, Lease lease)
            throws IOException, InterruptedException {
        store(content, bytes, gcLabels(document.children(), _ -> true), lease);
    }

    /** Returns the labels that protect the selected children from garbage collection. */
    static Map<String, String> gcLabels(List<ContentDescriptor> children, Predicate<ContentDescriptor> kept) {
        Map<String, String> labels = new LinkedHashMap<>();
        for (int i = 0; i < children.size(); i++) {
            if (kept.test(children.get(i))) {
                labels.put(REFERS_TO_CONTENT + i, children.get(i).digest());
            }
        }
        return labels;
    }

    /** Stores a small blob. */
    void store(ContentDescriptor content, byte[] bytes, Map<String, String> labels, Lease lease)
            throws IOException, InterruptedException {
        if (contents.has(content.digest())) {
            lease.addContent(content.digest());
        }
        contents.write(
                "skep-" + content.digest(),
                content.digest(),
                0,
                bytes.length,
                new ByteArrayInputStream(bytes),
                labels,
                lease.interceptor());
        if (!labels.isEmpty()) {
            contents.label(content.digest(), labels);
        }
    }

    /** Returns the disk usage of each layer of an image, in bytes. */
    List<Long> layerBytes(Variant variant) {
        List<Long> sizes = new ArrayList<>();
        for (String chain : variant.chainIds()) {
            Long known = usageBytes.get(chain);
            if (known == null) {
                known = layers.usageBytes(chain);
                if (known > 0) {
                    usageBytes.put(chain, known);
                }
            }
            sizes.add(known);
        }
        return sizes;
    }

    /** Returns the disk usage of the layers of some images, by chain ID. */
    Map<String, Long> layerBytes(List<NameRecord> names) {
        Map<String, Long> bytes = new HashMap<>();
        for (ContentDescriptor target :
                names.stream().map(NameRecord::target).distinct().toList()) {
            for (Variant variant : variants(target)) {
                List<Long> sizes = layerBytes(variant);
                List<String> chains = variant.chainIds();
                for (int i = 0; i < sizes.size(); i++) {
                    bytes.put(chains.get(i), sizes.get(i));
                }
            }
        }
        return bytes;
    }
}
