package io.skep.image;

import io.skep.engine.record.ImagePruneReport;
import io.skep.image.ImageStore.NameRecord;
import io.skep.image.ImageStore.ResolvedImage;
import io.skep.image.ImageStore.Variant;
import io.skep.image.distribution.DistributionClient;
import io.skep.image.distribution.RegistryCredentials;
import io.skep.image.oci.Reference;
import java.io.IOException;
import java.time.Instant;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Finds and removes the images that no container uses, and knows which can be pulled again. Thread-safe. */
public final class UnusedImages {
    private static final Logger LOG = LoggerFactory.getLogger(UnusedImages.class);

    private final ImageStore store;
    private final ImageUsers users;
    private final ImageRemoval removal;
    private final DistributionClient registries;

    /**
     * An image without containers.
     *
     * @param name one of its names, for the log
     * @param named when it was last pulled or tagged
     */
    public record UnusedImage(String id, String name, Instant named) {}

    public UnusedImages(ImageStore store, ImageUsers users, ImageRemoval removal, DistributionClient registries) {
        this.store = store;
        this.users = users;
        this.removal = removal;
        this.registries = registries;
    }

    /**
     * Lists the images without containers that have been pulled or pushed.
     *
     * @param kept references of images to leave out
     */
    public List<UnusedImage> list(Collection<String> kept) {
        Predicate<ResolvedImage> isKept = referencedBy(kept);
        List<ImageUsers.User> containers = users.users();
        return store.all().stream()
                .filter(image -> !image.digests().isEmpty()
                        && Variant.usersOf(image.variants(), containers).isEmpty()
                        && !isKept.test(image))
                .map(image -> new UnusedImage(
                        image.id(),
                        (image.tags().isEmpty() ? image.digests() : image.tags()).getFirst(),
                        image.names().stream()
                                .map(NameRecord::updated)
                                .max(Comparator.naturalOrder())
                                .orElseThrow()))
                .toList();
    }

    private Predicate<ResolvedImage> referencedBy(Collection<String> references) {
        Set<String> ids = new HashSet<>();
        for (String reference : references) {
            store.search(reference).ifPresent(image -> image.variants().forEach(each -> ids.add(each.id())));
        }
        return image -> image.variants().stream().anyMatch(each -> ids.contains(each.id()));
    }

    /**
     * Prunes as Docker does, but spares the needed images that cannot be pulled again.
     *
     * @param needed references of images; null if any image may be needed
     */
    public ImagePruneReport prune(
            ImageFilter filter, @Nullable Collection<String> needed, Map<String, String> registryAuths) {
        Predicate<ResolvedImage> isNeeded = needed == null ? _ -> true : referencedBy(needed);
        Map<String, RegistryCredentials> credentials = credentials(registryAuths);
        return removal.prune(filter, image -> {
            try {
                // Without a digest it has never been in a registry, so none is asked.
                return isNeeded.test(image) && (image.digests().isEmpty() || !isPullable(image, credentials));
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                return true;
            }
        });
    }

    /** Removes the images that are not needed. One that was pulled by its digest counts as untagged. */
    public ImagePruneReport pruneUnneeded(ImageFilter filter, boolean tagged, Collection<String> needed) {
        return removal.prune(
                filter.withDangling(Optional.of(false)),
                referencedBy(needed).or(image -> !tagged && !image.tags().isEmpty()));
    }

    /**
     * Removes an image if a registry confirms now that it has its digest, and if all its tags exist in their
     * registries.
     *
     * @param registryAuths {@code X-Registry-Auth} values by image reference; each is sent only for its repository
     * @param stillUnused checked again after the registries have responded
     * @return whether it was removed
     */
    public boolean removeIfPullable(String id, Map<String, String> registryAuths, BooleanSupplier stillUnused)
            throws InterruptedException {
        ResolvedImage image = store.search(id).orElse(null);
        if (image == null || !isPullable(image, credentials(registryAuths))) {
            return false;
        }
        Optional<Set<NameRecord>> names = store.search(id).map(now -> Set.copyOf(now.names()));
        if (!names.equals(Optional.of(Set.copyOf(image.names())))
                || !Variant.usersOf(image.variants(), users.users()).isEmpty()
                || !stillUnused.getAsBoolean()) {
            return false;
        }
        var _ = removal.remove(id, true);
        return true;
    }

    private static Map<String, RegistryCredentials> credentials(Map<String, String> registryAuths) {
        Map<String, RegistryCredentials> byRepository = new HashMap<>();
        registryAuths.forEach((image, auth) -> {
            try {
                byRepository.put(Reference.parse(image).repository(), RegistryCredentials.parse(auth));
            } catch (IOException | IllegalArgumentException e) {
                LOG.debug("disk gc: ignoring the invalid name or credentials of image {}", image);
            }
        });
        return byRepository;
    }

    private boolean isPullable(ResolvedImage image, Map<String, RegistryCredentials> credentials)
            throws InterruptedException {
        boolean contentExists = false;
        for (NameRecord name : image.names()) {
            if (name.isDangling()) {
                continue;
            }
            Reference reference = name.reference();
            if (!reference.digest().isEmpty()) {
                contentExists = contentExists || exists(reference, credentials);
            } else if (!exists(reference, credentials)) {
                // A tag that was made on this node would be lost.
                return false;
            }
        }
        return contentExists;
    }

    private boolean exists(Reference name, Map<String, RegistryCredentials> credentials) throws InterruptedException {
        try {
            return registries
                    .forPull(name, credentials.getOrDefault(name.repository(), RegistryCredentials.NONE))
                    .head(name.version())
                    .isPresent();
        } catch (IOException e) {
            LOG.debug("disk gc: failed to look up {} in its registry: {}", name.familiar(), e.getMessage());
            return false;
        }
    }

    /** Waits until containerd has deleted the content that nothing references, which it otherwise does later. */
    public void deleteUnreferencedContent() {
        String purpose = "disk gc";
        store.lease(purpose).releaseAll(purpose, true);
    }
}
