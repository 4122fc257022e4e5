package io.skep.image;

import io.skep.common.EngineException;
import io.skep.containerd.content.Info;
import io.skep.image.ImageStore.NameRecord;
import io.skep.image.ImageStore.Variant;
import io.skep.image.distribution.Repository.RawManifest;
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.Reference;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Serves the blobs and manifests of local images to other nodes. A request can read only content of the repository that
 * it names.
 */
public final class PeerBlobProvider {
    private final ImageStore store;
    private final RecentManifests recent;
    private final RegistryStore registry;

    PeerBlobProvider(ImageStore store, RecentManifests recent, RegistryStore registry) {
        this.store = store;
        this.recent = recent;
        this.registry = registry;
    }

    /** Writes a blob, starting at an offset. */
    @FunctionalInterface
    public interface BlobWriter {
        void writeTo(OutputStream out, long offset) throws IOException;
    }

    /**
     * A blob or manifest of an image.
     *
     * @param taggedAt when the image was tagged on this node
     * @param fingerprint the fingerprint of the credentials required to pull it; empty for none
     */
    public record Blob(ContentDescriptor content, Instant taggedAt, String fingerprint, BlobWriter writer) {}

    private static Reference reference(String image) {
        try {
            return Reference.parse(image).orLatest();
        } catch (IllegalArgumentException e) {
            throw EngineException.invalid(String.valueOf(e.getMessage()));
        }
    }

    private Stream<NameRecord> named(Reference image) {
        return store.names().stream()
                // A service may be pinned to a built image whose tag has gone to the next build.
                .filter(each -> each.isDangling()
                        ? each.target().digest().equals(image.digest())
                        : each.reference().repository().equals(image.repository()));
    }

    /** Whether this node stores anything from an image's repository. */
    public boolean hasRepository(String image) {
        Reference name = reference(image);
        return named(name).findAny().isPresent()
                || (RegistryStore.isClusterRegistry(name) && registry.hasRepository(name.path()));
    }

    /**
     * Finds a blob or manifest.
     *
     * @param digest empty to resolve the image name
     */
    public Optional<Blob> find(String image, String digest) {
        Reference name = reference(image);
        if (digest.isEmpty()) {
            return store.name(name.canonical())
                    // An image that was copied from Docker has the digest's name, but another manifest.
                    .filter(each -> name.digest().isEmpty()
                            || name.digest().equals(each.target().digest()))
                    .filter(each -> store.document(each.target()).isPresent())
                    .flatMap(each -> Optional.of(ImageOrigins.naming(store, each))
                            // It would take precedence over that worker's next build.
                            .filter(naming -> !naming.fromWorker())
                            .map(naming -> stored(name, each.target(), naming.at())));
        }
        if (!Reference.isDigest(digest)) {
            throw EngineException.invalid("invalid digest \"" + digest + "\"");
        }
        Optional<RecentManifests.CachedManifest> fresh = recent.find(name, digest);
        if (fresh.isPresent()) {
            RawManifest document = fresh.get().document();
            return Optional.of(new Blob(
                    document.descriptor(),
                    Instant.EPOCH,
                    fresh.get().fingerprint(),
                    (out, offset) ->
                            document.bytes().substring(Math.toIntExact(offset)).writeTo(out)));
        }
        Optional<Info> info = store.contents().info(digest);
        if (info.isEmpty()) {
            return Optional.empty();
        }
        boolean inRegistry = RegistryStore.isClusterRegistry(name)
                && registry.size(name.path(), digest).isPresent();
        if (inRegistry || ImagePush.belongsTo(info.get(), name)) {
            String mediaType = inRegistry ? registry.mediaType(name.path(), digest) : "";
            return Optional.of(stored(
                    name, new ContentDescriptor(mediaType, digest, info.get().getSize()), Instant.EPOCH));
        }
        return named(name)
                .flatMap(each -> parts(each.target()))
                .filter(each -> each.digest().equals(digest))
                .findFirst()
                .map(each -> stored(name, each, Instant.EPOCH));
    }

    private Stream<ContentDescriptor> parts(ContentDescriptor target) {
        List<Variant> variants = store.variants(target);
        return Stream.concat(
                Stream.concat(Stream.of(target), Attestations.storedBlobs(store, target).stream()),
                variants.stream()
                        .flatMap(each -> Stream.concat(
                                Stream.of(each.manifest(), each.document().config()),
                                each.document().layers().stream())));
    }

    private Blob stored(Reference name, ContentDescriptor content, Instant named) {
        String fingerprint = store.contents()
                .info(content.digest())
                .map(info -> PrivateContent.fingerprint(info, name))
                .orElse("");
        return new Blob(
                content,
                named,
                fingerprint,
                (out, offset) -> store.contents().copyRange(content.digest(), offset, content.size() - offset, out));
    }
}
