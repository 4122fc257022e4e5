package io.skep.image;

import io.skep.common.EngineException;
import io.skep.engine.record.AttestationStatement;
import io.skep.engine.record.ImageDescriptor;
import io.skep.engine.record.ImageGraphDriver;
import io.skep.engine.record.ImageHistory;
import io.skep.engine.record.ImageIdentity;
import io.skep.engine.record.ImageInspect;
import io.skep.engine.record.ImageMetadata;
import io.skep.engine.record.ImagePlatform;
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
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.ImageConfig;
import io.skep.image.oci.ImageDocument;
import io.skep.image.oci.OciPlatform;
import io.skep.image.oci.Reference;
import java.io.IOException;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.regex.Pattern;

/** The read-only image operations: list, inspect, history and disk usage. Thread-safe; every method may block. */
public final class ImageQueries {
    private final ImageStore store;
    private final ImageUsers users;

    ImageQueries(ImageStore store, ImageUsers users) {
        this.store = store;
        this.users = users;
    }

    /** Lists images, the newest first. */
    public List<ImageSummary> list(ImageFilter filter, boolean sharedSize, boolean manifests) {
        List<ResolvedImage> all = store.all();
        Predicate<ResolvedImage> selected = predicate(filter);
        Map<String, Integer> layerUseCounts = sharedSize ? layerUseCounts(all) : Map.of();
        List<User> containers = users.users();
        List<ImageSummary> summaries = new ArrayList<>();
        for (ResolvedImage image : all) {
            if (!selected.test(image)) {
                continue;
            }
            Variant variant = image.variant();
            List<Long> sizes = store.layerBytes(variant);
            ImageSummary.Builder summary = ImageSummary.newBuilder()
                    .setContainers(Variant.usersOf(image.variants(), containers).size())
                    .setCreated(created(variant.config()).getEpochSecond())
                    .setId(image.id())
                    .putAllLabels(variant.labels())
                    .setTarget(DescriptorRecords.of(image.target()))
                    .addAllRepoTags(matchingTags(image, filter.references()))
                    .addAllRepoDigests(image.digests())
                    .setSharedSize(sharedSize ? sharedBytes(variant, sizes, layerUseCounts) : -1)
                    .setSize(sum(sizes));
            if (manifests) {
                summary.addAllManifests(manifests(image.target()));
            }
            summaries.add(summary.build());
        }
        summaries.sort(
                Comparator.comparingLong(ImageSummary::getCreated).reversed().thenComparing(ImageSummary::getId));
        return summaries;
    }

    /**
     * An image under one of its names.
     *
     * @param named when that name was last pulled, built or tagged
     * @param platforms all that its index lists, whether or not they are stored
     */
    public record Named(ImageInspect image, Instant named, List<String> platforms, boolean running) {}

    /** Looks up an image by a tag or digest. */
    public Optional<Named> named(String name) {
        return store.named(name)
                .map(image -> new Named(
                        inspect(name, "", false),
                        image.names().getFirst().updated(),
                        platforms(image).stream().map(OciPlatform::toString).toList(),
                        Variant.usersOf(image.variants(), users.users()).stream()
                                .anyMatch(User::running)));
    }

    private List<OciPlatform> platforms(ResolvedImage image) {
        return store.document(image.target()).orElse(null) instanceof ImageDocument.Index index
                ? index.manifests().stream()
                        .filter(each -> !Attestations.isAttestation(each))
                        .flatMap(each -> each.platform().stream())
                        .toList()
                : List.of(image.variant().config().platform());
    }

    /** Returns the number of images, without reading their layers. */
    public int count() {
        return store.all().size();
    }

    /** Returns the disk usage of all layers in bytes, counting shared layers once. */
    public long layerBytes() {
        return sum(store.layerBytes(store.namesWithHeld()).values());
    }

    private static long sum(Collection<Long> sizes) {
        return sizes.stream().mapToLong(Long::longValue).sum();
    }

    private static Map<String, Integer> layerUseCounts(List<ResolvedImage> all) {
        Map<String, Integer> counts = new HashMap<>();
        for (ResolvedImage image : all) {
            for (String chain : image.variant().chainIds()) {
                counts.merge(chain, 1, Integer::sum);
            }
        }
        return counts;
    }

    private static long sharedBytes(Variant variant, List<Long> sizes, Map<String, Integer> layerUseCounts) {
        List<String> chains = variant.chainIds();
        long shared = 0;
        for (int i = 0; i < chains.size(); i++) {
            if (layerUseCounts.getOrDefault(chains.get(i), 0) > 1) {
                shared += sizes.get(i);
            }
        }
        return shared;
    }

    private static List<String> matchingTags(ResolvedImage image, List<String> references) {
        if (references.isEmpty()) {
            return image.tags();
        }
        return image.tags().stream()
                .filter(each -> references.stream().anyMatch(pattern -> matches(pattern, each)))
                .toList();
    }

    /** Resolves the images that a filter names, and returns its test. */
    Predicate<ResolvedImage> predicate(ImageFilter filter) {
        List<Instant> before = filter.before().stream()
                .map(each -> created(store.find(each).variant().config()))
                .toList();
        List<Instant> since = filter.since().stream()
                .map(each -> created(store.find(each).variant().config()))
                .toList();
        return image -> {
            Instant created = created(image.variant().config());
            Map<String, String> labels = image.variant().labels();
            return before.stream().allMatch(created::isBefore)
                    && since.stream().allMatch(created::isAfter)
                    && filter.until().stream().allMatch(created::isBefore)
                    && filter.dangling()
                            .map(dangling -> dangling == image.isDangling())
                            .orElse(true)
                    && filter.labels().stream().allMatch(each -> hasLabel(labels, each))
                    && filter.withoutLabels().stream().noneMatch(each -> hasLabel(labels, each))
                    && (filter.references().isEmpty()
                            || filter.references().stream().anyMatch(pattern -> matchesReference(image, pattern)));
        };
    }

    private static boolean hasLabel(Map<String, String> labels, String label) {
        int equals = label.indexOf('=');
        return equals < 0
                ? labels.containsKey(label)
                : label.substring(equals + 1).equals(labels.get(label.substring(0, equals)));
    }

    private static boolean matchesReference(ResolvedImage image, String pattern) {
        return image.tags().stream().anyMatch(each -> matches(pattern, each))
                || image.digests().stream().anyMatch(each -> matches(pattern, each));
    }

    /** Matches a glob pattern against a name, with and without its tag or digest. */
    private static boolean matches(String pattern, String name) {
        StringBuilder regex = new StringBuilder();
        for (int i = 0; i < pattern.length(); i++) {
            char each = pattern.charAt(i);
            switch (each) {
                case '*' -> regex.append("[^/]*");
                case '?' -> regex.append("[^/]");
                default -> regex.append(Pattern.quote(String.valueOf(each)));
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

    /** Returns whether an image with this name or full ID exists. */
    public boolean has(String name) {
        return (Reference.isDigest(name) ? store.search(name) : store.named(name)).isPresent();
    }

    /** Returns whether a name, digest or ID prefix leads to the image with this ID. */
    public boolean resolvesTo(String reference, String id) {
        return store.named(reference).or(() -> store.search(reference)).stream()
                .flatMap(image -> image.variants().stream())
                .anyMatch(variant -> variant.id().equals(id));
    }

    /** Returns the details of an image ({@code docker image inspect}). */
    public ImageInspect inspect(String name, String platform, boolean manifests) {
        ResolvedImage image = store.find(name);
        Variant variant = ImageStore.forPlatform(image, name, platform);
        ImageConfig config = variant.config();
        OciPlatform imagePlatform = config.platform();
        Instant lastTagTime = image.names().stream()
                .filter(each -> !each.isDangling())
                .map(NameRecord::updated)
                .max(Comparator.naturalOrder())
                .orElse(Instant.EPOCH);
        ImageInspect.Builder inspect = ImageInspect.newBuilder()
                .setId(variant.id())
                .addAllRepoTags(image.tags())
                .addAllRepoDigests(image.digests())
                .setComment(config.comment())
                .setCreated(config.created())
                .setDockerVersion(config.dockerVersion())
                .setAuthor(config.author())
                .setConfig(config.config())
                .setArchitecture(imagePlatform.architecture())
                .setVariant(imagePlatform.variant())
                .setOs(imagePlatform.os())
                .setOsVersion(imagePlatform.version())
                .setSize(sum(store.layerBytes(variant)))
                .setGraphDriver(
                        ImageGraphDriver.newBuilder().setName(store.layers().snapshotter()))
                .setRootFs(ImageRootFs.newBuilder().setType("layers").addAllLayers(config.diffIds()))
                .setMetadata(ImageMetadata.newBuilder()
                        .setLastTagTime(
                                lastTagTime.equals(Instant.EPOCH) ? "0001-01-01T00:00:00Z" : lastTagTime.toString()))
                .setTarget(DescriptorRecords.of(image.target()));
        if (manifests) {
            inspect.addAllManifests(manifests(image.target()));
        }
        return inspect.build();
    }

    /** Returns where an image came from; empty for one that was loaded, imported or committed. */
    public Optional<ImageIdentity> identity(String imageId) {
        return ImageOrigins.identity(store, imageId);
    }

    /** Adds the identity of each stored platform to the manifests of a listed image. */
    public void addIdentities(ImageSummary.Builder summary) {
        for (ManifestSummary.Builder manifest : summary.getManifestsBuilderList()) {
            if (manifest.hasImageData()) {
                ImageDescriptor target = manifest.getTarget();
                store
                        .variants(new ContentDescriptor(target.getMediaType(), target.getDigest(), target.getSize()))
                        .stream()
                        .findFirst()
                        .flatMap(variant -> identity(variant.id()))
                        .ifPresent(manifest.getImageDataBuilder()::setIdentity);
            }
        }
    }

    /**
     * Returns the in-toto statements about one platform of an image.
     *
     * @param types the predicate types to return; empty for all
     */
    public List<AttestationStatement> attestations(String name, String platform, List<String> types, boolean bodies) {
        ResolvedImage image = store.find(name);
        String subject =
                ImageStore.forPlatform(image, name, platform).manifest().digest();
        try {
            return Attestations.statements(store, image.target(), subject, types, bodies);
        } catch (IOException e) {
            throw EngineException.internal("failed to read the attestations of " + name + ": " + e.getMessage(), e);
        }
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
                ManifestSummary.newBuilder().setId(descriptor.digest()).setTarget(DescriptorRecords.of(descriptor));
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
                                    .map(DescriptorRecords::of)
                                    .orElse(ImagePlatform.getDefaultInstance()))
                            .setSize(UnpackedSize.getDefaultInstance()))
                    .build();
        }
        Variant variant = variants.getFirst();
        long compressed = descriptor.size()
                + variant.document().children().stream()
                        .mapToLong(ContentDescriptor::size)
                        .sum();
        long unpacked = sum(store.layerBytes(variant));
        return summary.setSize(ManifestSize.newBuilder().setContent(compressed).setTotal(compressed + unpacked))
                .setImageData(ManifestImageData.newBuilder()
                        .setPlatform(DescriptorRecords.of(variant.config().platform()))
                        .setSize(UnpackedSize.newBuilder().setUnpacked(unpacked))
                        .addAllContainers(users.users().stream()
                                .filter(each -> each.imageId().equals(variant.id()))
                                .map(User::containerId)
                                .toList()))
                .build();
    }

    /** Returns the build steps of an image, the last one first. */
    public List<ImageHistory> history(String name, String platform) {
        ResolvedImage image = store.find(name);
        Variant variant = ImageStore.forPlatform(image, name, platform);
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
                        .addAllTags(image.tags())
                        .build());
        return steps.reversed();
    }

    /** Returns the ID of the image that has a name. Unlike an inspection, it does not list all images. */
    public Optional<String> idOf(String name) {
        return store.named(name).map(ResolvedImage::id);
    }
}
