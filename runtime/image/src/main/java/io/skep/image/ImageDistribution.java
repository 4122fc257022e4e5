package io.skep.image;

import io.skep.common.EngineException;
import io.skep.common.Timings;
import io.skep.common.Timings.Operation;
import io.skep.engine.record.ImageDescriptor;
import io.skep.engine.record.ImagePlatform;
import io.skep.image.ImageStore.NameRecord;
import io.skep.image.distribution.DistributionClient;
import io.skep.image.distribution.RegistryCredentials;
import io.skep.image.distribution.RegistryException;
import io.skep.image.distribution.Repository;
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.ImageConfig;
import io.skep.image.oci.ImageDocument;
import io.skep.image.oci.Reference;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/**
 * The image operations that contact a registry: pull, push, login and remote inspection.
 *
 * <p>A {@code registryAuth} parameter is the client's {@code X-Registry-Auth} header, or empty.
 *
 * <p>Thread-safe. Every method may block. Progress callbacks may be called from several threads concurrently.
 */
public final class ImageDistribution {
    /** The descriptor and platforms of an image in a registry, obtained without pulling it. */
    public record Description(ImageDescriptor descriptor, List<ImagePlatform> platforms) {}

    private final ImageStore store;
    private final DistributionClient registries;
    private final ImagePull pull;
    private final ImagePush push;
    private final ImageEvents events;
    private final Timings timings;

    ImageDistribution(
            ImageStore store,
            DistributionClient registries,
            ImagePull pull,
            ImagePush push,
            ImageEvents events,
            Timings timings) {
        this.store = store;
        this.registries = registries;
        this.pull = pull;
        this.push = push;
        this.events = events;
        this.timings = timings;
    }

    /**
     * Pulls an image from its registry, or from other nodes.
     *
     * @param name with a tag or a digest
     * @param platform such as linux/arm64, or empty for this host's
     */
    public void pull(String name, String platform, String registryAuth, Consumer<ImageProgress> progress)
            throws InterruptedException {
        Reference reference = ImageNames.parseOrLatest(name);
        long startNanos = System.nanoTime();
        pull.pull(reference, name, platform, credentials(registryAuth), progress);
        timings.finished(Operation.IMAGE_ACTION, "pull", startNanos);
        Map<String, String> labels = store.search(reference.canonical())
                .map(image -> image.variant().labels())
                .orElse(Map.of());
        events.emit("pull", reference.familiar(), reference.familiarRepository(), labels);
    }

    /** Pulls all tags of a repository. */
    public void pullAll(String repository, String platform, String registryAuth, Consumer<ImageProgress> progress)
            throws InterruptedException {
        Reference reference = ImageNames.parse(repository);
        List<String> tags;
        try {
            tags = registries.forPull(reference, credentials(registryAuth)).tags();
        } catch (RegistryException e) {
            throw RegistryFailures.ofPull(reference, e);
        } catch (IOException e) {
            throw EngineException.internal(String.valueOf(e.getMessage()), e);
        }
        for (String tag : tags) {
            pull(reference.withTag(tag).familiar(), platform, registryAuth, progress);
        }
    }

    /**
     * Pushes an image to its registry.
     *
     * @param tag empty for all tags of the repository
     */
    public void push(
            String repository, String tag, String platform, String registryAuth, Consumer<ImageProgress> progress)
            throws InterruptedException {
        Reference name = ImageNames.parse(repository);
        if (!name.digest().isEmpty()) {
            throw EngineException.invalid("cannot push a digest reference");
        }
        List<Reference> references =
                tag.isEmpty() && name.tag().isEmpty() ? localTags(name) : List.of(ImageNames.withTag(name, tag));
        if (references.isEmpty()) {
            throw noLocalImage(name);
        }
        for (Reference each : references) {
            if (store.search(each.canonical()).isEmpty()) {
                throw noLocalImage(each);
            }
            push.push(each, platform, credentials(registryAuth), progress);
            store.search(each.canonical())
                    .ifPresent(image -> events.emit(
                            "push",
                            each.familiar(),
                            each.familiarRepository(),
                            image.variant().labels()));
        }
    }

    private List<Reference> localTags(Reference repository) {
        return store.names().stream()
                .filter(each -> !each.isDangling())
                .map(NameRecord::reference)
                .filter(each -> each.repository().equals(repository.repository())
                        && !each.tag().isEmpty())
                .toList();
    }

    private static EngineException noLocalImage(Reference name) {
        return EngineException.notFound("An image does not exist locally with the tag: " + name.familiarRepository());
    }

    /**
     * Resolves an image in its registry, so that its layers can be fetched. The caller must close it.
     *
     * @param insecure whether the registry is treated as if it were in {@code insecure-registries}
     */
    public RemoteImage open(String name, String registryAuth, boolean insecure)
            throws IOException, InterruptedException {
        return pull.open(ImageNames.parseOrLatest(name), name, credentials(registryAuth), insecure);
    }

    /**
     * Pushes a manifest, or an index with its images and attestations, to a registry.
     *
     * @param name with a tag, or with the digest to push without a tag
     * @param insecure whether the registry is treated as if it were in {@code insecure-registries}
     */
    public void publish(ContentDescriptor target, String name, String registryAuth, boolean insecure)
            throws IOException, InterruptedException {
        push.publish(ImageNames.parseOrLatest(name), target, credentials(registryAuth), insecure);
    }

    /** Creates an unconnected HTTP connection that uses the proxies configured for registries. */
    public HttpURLConnection connect(URI uri) throws IOException {
        return registries.open(uri, registries.settings().readTimeout());
    }

    /**
     * Verifies credentials with a registry.
     *
     * @param address of the registry; empty for Docker Hub
     * @return the identity token that replaces the password, or empty
     */
    public String login(String address, RegistryCredentials credentials) throws InterruptedException {
        try {
            return registries.login(address, credentials);
        } catch (RegistryException e) {
            throw RegistryFailures.ofLogin(e);
        } catch (IOException | IllegalArgumentException e) {
            throw EngineException.internal("login to " + address + " failed: " + e.getMessage(), e);
        }
    }

    /** Resolves a name in its registry. */
    public Description describe(String name, String registryAuth) throws InterruptedException {
        Reference reference = ImageNames.parseOrLatest(name);
        try (ImageFetcher repository = pull.registryFetcher(reference, credentials(registryAuth))) {
            Repository.RawManifest document = repository.resolve();
            ContentDescriptor descriptor = document.descriptor();
            List<ImagePlatform> platforms = new ArrayList<>();
            switch (document.parse()) {
                case ImageDocument.Index index ->
                    index.manifests().stream()
                            .filter(each -> !Attestations.isAttestation(each))
                            .flatMap(each -> each.platform().stream())
                            .forEach(each -> platforms.add(DescriptorRecords.of(each)));
                case ImageDocument.Manifest manifest -> {
                    try (Repository.Download download =
                            repository.download(manifest.config().digest(), 0)) {
                        byte[] bytes = download.in().readNBytes(ImageConfig.BYTES_MAX);
                        platforms.add(
                                DescriptorRecords.of(ImageConfig.parse(bytes).platform()));
                    }
                }
            }
            return new Description(DescriptorRecords.of(descriptor), platforms);
        } catch (RegistryException e) {
            throw RegistryFailures.ofResolution(reference, e);
        } catch (IOException e) {
            throw EngineException.internal(String.valueOf(e.getMessage()), e);
        }
    }

    private static RegistryCredentials credentials(String registryAuth) {
        try {
            return RegistryCredentials.parse(registryAuth);
        } catch (IOException e) {
            throw EngineException.invalid(String.valueOf(e.getMessage()));
        }
    }
}
