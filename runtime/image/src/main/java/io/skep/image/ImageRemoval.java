package io.skep.image;

import io.skep.common.EngineException;
import io.skep.common.Timings;
import io.skep.common.Timings.Operation;
import io.skep.engine.record.ImageDeletion;
import io.skep.engine.record.ImagePruneReport;
import io.skep.image.ImageStore.NameRecord;
import io.skep.image.ImageStore.ResolvedImage;
import io.skep.image.ImageStore.Variant;
import io.skep.image.ImageUsers.User;
import io.skep.image.oci.Reference;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Removes and prunes images, with Docker's rules for images that have several names or are in use.
 *
 * <p>Thread-safe. Removals are serialized, so each one decides on the names that the previous one left.
 */
public final class ImageRemoval {
    private static final int SHORT_ID_LENGTH = 12;

    private final ImageStore store;
    private final ImageUsers users;
    private final ImageQueries queries;
    private final ImageEvents events;
    private final Timings timings;

    ImageRemoval(ImageStore store, ImageUsers users, ImageQueries queries, ImageEvents events, Timings timings) {
        this.store = store;
        this.users = users;
        this.queries = queries;
        this.events = events;
        this.timings = timings;
    }

    /**
     * Removes a name or an image.
     *
     * <p>Given a name, it untags the image, and deletes it with its last name unless a running container uses it. Given
     * an ID, it deletes the image and all its names.
     *
     * @param force whether to proceed although a stopped container uses the image, or an ID has several tags
     */
    public synchronized List<ImageDeletion> remove(String name, boolean force) {
        long startNanos = System.nanoTime();
        List<ImageDeletion> deletions = removeNameOrImage(name, force);
        timings.finished(Operation.IMAGE_ACTION, "delete", startNanos);
        return deletions;
    }

    private List<ImageDeletion> removeNameOrImage(String name, boolean force) {
        ResolvedImage image = store.find(name);
        Optional<NameRecord> requested = nameRecord(image, name);
        List<User> containers = Variant.usersOf(image.variants(), users.users());
        return requested.isPresent()
                ? removeName(image, requested.get(), name, containers, force)
                : removeImage(image, containers, force);
    }

    private List<ImageDeletion> removeName(
            ResolvedImage image, NameRecord requested, String name, List<User> containers, boolean force) {
        List<NameRecord> removed = new ArrayList<>(List.of(requested));
        removed.addAll(orphanedDigests(image, requested));
        boolean last = image.names().stream().noneMatch(each -> !each.isDangling() && !removed.contains(each));
        if (last && !force && !containers.isEmpty()) {
            throw EngineException.conflict("conflict: unable to remove repository reference \""
                    + (Reference.isDigest(name) ? name : ImageNames.parse(name).familiar())
                    + "\" (must force) - container "
                    + shortId(containers.getFirst().containerId()) + " is using its referenced image "
                    + shortId(image.id()));
        }
        List<ImageDeletion> deletions = new ArrayList<>();
        boolean keepImage = !last || containers.stream().anyMatch(User::running);
        untag(image, removed, keepImage, deletions);
        if (!keepImage) {
            delete(image, removed, deletions);
        }
        return deletions;
    }

    private List<ImageDeletion> removeImage(ResolvedImage image, List<User> containers, boolean force) {
        String shortId = shortId(image.id());
        List<NameRecord> names =
                image.names().stream().filter(each -> !each.isDangling()).toList();
        Set<String> repositories = new HashSet<>();
        names.forEach(each -> repositories.add(each.reference().repository()));
        long tags =
                names.stream().filter(each -> !each.reference().tag().isEmpty()).count();
        containers.stream().filter(User::running).findFirst().ifPresent(user -> {
            throw EngineException.conflict("conflict: unable to delete " + shortId
                    + " (cannot be forced) - image is being used by running container " + shortId(user.containerId()));
        });
        if (!force && (repositories.size() > 1 || tags > 1)) {
            throw EngineException.conflict("conflict: unable to delete " + shortId
                    + " (must be forced) - image is referenced in multiple repositories");
        }
        if (!force && !containers.isEmpty()) {
            throw EngineException.conflict("conflict: unable to delete " + shortId
                    + " (must be forced) - image is being used by stopped container "
                    + shortId(containers.getFirst().containerId()));
        }
        List<ImageDeletion> deletions = new ArrayList<>();
        untag(image, image.names(), false, deletions);
        delete(image, image.names(), deletions);
        return deletions;
    }

    /** Removes some platforms of an image; the image keeps its names and its digest unless no platform is left. */
    public synchronized List<ImageDeletion> removePlatforms(String name, List<String> platforms, boolean force) {
        ResolvedImage image = store.find(name);
        List<Variant> removed = platforms.stream()
                .map(platform -> ImageStore.forPlatform(image, name, platform))
                .distinct()
                .toList();
        String conflict = "conflict: unable to delete " + name;
        if (!force) {
            throw EngineException.conflict(
                    conflict + " (must be forced) - the platform is removed from every tag of this image");
        }
        Variant.usersOf(removed, users.users()).stream()
                .filter(User::running)
                .findFirst()
                .ifPresent(user -> {
                    throw EngineException.conflict(
                            conflict + " (cannot be forced) - image is being used by running container "
                                    + shortId(user.containerId()));
                });
        if (removed.size() == image.variants().size()) {
            return remove(image.id(), true);
        }
        List<String> manifests =
                removed.stream().map(each -> each.manifest().digest()).toList();
        store.removeManifests(image.target(), manifests);
        removed.forEach(each -> events.emit("delete", each.id(), each.id(), each.labels()));
        return manifests.stream()
                .map(each -> ImageDeletion.newBuilder().setDeleted(each).build())
                .toList();
    }

    private static String shortId(String id) {
        String digits = id.startsWith("sha256:") ? id.substring("sha256:".length()) : id;
        return digits.substring(0, Math.min(SHORT_ID_LENGTH, digits.length()));
    }

    /** Returns the image's name that the text refers to; empty if the text is an ID. */
    private static Optional<NameRecord> nameRecord(ResolvedImage image, String text) {
        try {
            String canonical = Reference.parse(text).orLatest().canonical();
            return image.names().stream()
                    .filter(each -> each.name().equals(canonical))
                    .findFirst();
        } catch (IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    /** Returns the digest references that are removed together with the last tag of their repository. */
    private static List<NameRecord> orphanedDigests(ResolvedImage image, NameRecord removed) {
        Reference reference = removed.reference();
        if (!reference.digest().isEmpty()) {
            return List.of();
        }
        List<NameRecord> siblings = image.names().stream()
                .filter(each -> !each.isDangling()
                        && !each.equals(removed)
                        && each.reference().repository().equals(reference.repository()))
                .toList();
        return siblings.stream().allMatch(each -> each.reference().tag().isEmpty()) ? siblings : List.of();
    }

    private void untag(ResolvedImage image, List<NameRecord> removed, boolean keep, List<ImageDeletion> deletions) {
        if (keep) {
            store.removeNames(removed, true);
        }
        for (NameRecord each : removed) {
            if (!each.isDangling()) {
                String familiar = each.reference().familiar();
                deletions.add(ImageDeletion.newBuilder().setUntagged(familiar).build());
                events.emit("untag", image, image.id());
            }
        }
    }

    /** Removes the last names of an image, and with them the layers that nothing else uses. */
    private void delete(ResolvedImage image, List<NameRecord> removed, List<ImageDeletion> deletions) {
        store.removeNames(removed, false);
        deletions.add(ImageDeletion.newBuilder().setDeleted(image.id()).build());
        Set<String> usedLayers = new HashSet<>();
        store.all().forEach(each -> each.variants().forEach(variant -> usedLayers.addAll(variant.chainIds())));
        for (String chain : image.variant().chainIds().reversed()) {
            if (!usedLayers.contains(chain) && !store.layers().has(chain)) {
                deletions.add(ImageDeletion.newBuilder().setDeleted(chain).build());
            }
        }
        events.emit("delete", image, image.id());
    }

    /** Removes the images that no container uses. Unless the filter says otherwise, only dangling ones. */
    ImagePruneReport prune(ImageFilter filter, Predicate<ResolvedImage> spared) {
        boolean onlyDangling = filter.dangling().orElse(true);
        Predicate<ResolvedImage> selected =
                queries.predicate(filter.withDangling(onlyDangling ? Optional.of(true) : Optional.empty()));
        ImagePruneReport.Builder report = ImagePruneReport.newBuilder();
        long bytesBefore = queries.layerBytes();
        for (ResolvedImage image : store.all()) {
            if (Variant.usersOf(image.variants(), users.users()).isEmpty()
                    && selected.test(image)
                    && !spared.test(image)) {
                try {
                    report.addAllImagesDeleted(remove(image.id(), true));
                } catch (EngineException e) {
                    // A container started to use it, or it was removed concurrently.
                    if (e.kind() != EngineException.Kind.CONFLICT && e.kind() != EngineException.Kind.NOT_FOUND) {
                        throw e;
                    }
                }
            }
        }
        if (report.getImagesDeletedCount() > 0) {
            report.setSpaceReclaimed(Math.max(0, bytesBefore - queries.layerBytes()));
        }
        events.emitPrune(report.getSpaceReclaimed());
        return report.build();
    }
}
