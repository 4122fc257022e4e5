package io.skep.control.cluster;

import io.skep.control.model.Loop;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.RegistryNames;
import io.skep.wire.Registry;
import io.skep.wire.RegistryImage;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Removes expired images from the cluster registry once an hour: those past their retention period that no service uses
 * or would use after a rollback, and that no retained image refers to. The timer restarts with each new leader.
 */
public final class RegistryExpiry implements Loop {
    static final Duration PERIOD = Duration.ofHours(1);

    /** How long a manifest is kept after its last tag has moved to another, so that users can go back to it. */
    private static final Duration UNTAGGED_MAX = Duration.ofDays(7);

    private static final Logger LOG = LoggerFactory.getLogger(RegistryExpiry.class);

    private Instant next;
    private boolean hasImages;

    public RegistryExpiry(Instant now) {
        this.next = now.plus(PERIOD);
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {}

    @Override
    public void act(Transaction transaction, Instant now) {
        hasImages = transaction.state().registryImages().size() > 0;
        if (!hasImages || now.isBefore(next) || transaction.isFull()) {
            return;
        }
        List<String> expired = expiredImages(transaction.state(), now);
        int removed = 0;
        while (removed < expired.size() && !transaction.isFull()) {
            transaction.remove(Kind.REGISTRY_IMAGE, expired.get(removed++));
        }
        if (removed > 0) {
            LOG.info("registry: removed expired images: {}", String.join(", ", expired.subList(0, removed)));
        }
        if (removed == expired.size()) {
            next = now.plus(PERIOD);
        }
    }

    @Override
    public @Nullable Instant nextWake() {
        return hasImages ? next : null;
    }

    /** Returns the IDs of the expired images, tags first: a partial removal must leave no tag without its manifest. */
    static List<String> expiredImages(ClusterState state, Instant now) {
        if (state.cluster() == null) {
            return List.of();
        }
        Registry registry = state.cluster().getRegistry();
        Set<String> used = used(state);
        Set<String> staying = new HashSet<>();
        for (RegistryImage image : state.registryImages().values()) {
            boolean tagged = !RegistryNames.isDigest(image.getId());
            boolean young = tagged
                    ? registry.getKeepDays() == 0 || isYounger(image, Duration.ofDays(registry.getKeepDays()), now)
                    : isYounger(image, UNTAGGED_MAX, now);
            if (young || used.contains(image.getId()) || used.contains(image.getDigest())) {
                staying.add(image.getId());
            }
        }
        // A retained image retains its manifest, the manifests that it lists, and their referrers.
        boolean more = true;
        while (more) {
            more = false;
            for (RegistryImage image : state.registryImages().values()) {
                String repository = RegistryNames.repository(image.getId());
                if (staying.contains(image.getId())) {
                    more |= staying.add(RegistryNames.of(repository, image.getDigest()));
                    for (String part : image.getManifestsList()) {
                        more |= staying.add(RegistryNames.of(repository, part));
                    }
                } else if (!image.getSubject().isEmpty()
                        && staying.contains(RegistryNames.of(repository, image.getSubject()))) {
                    more |= staying.add(image.getId());
                }
            }
        }
        return state.registryImages().values().stream()
                .map(RegistryImage::getId)
                .filter(id -> !staying.contains(id))
                .sorted(Comparator.comparing(RegistryNames::isDigest).thenComparing(Comparator.naturalOrder()))
                .toList();
    }

    private static boolean isYounger(RegistryImage image, Duration age, Instant now) {
        return Instant.ofEpochSecond(image.getMeta().getUpdatedAt().getSeconds())
                .isAfter(now.minus(age));
    }

    /** Returns the tags and digests that services, tasks and safe updates name. */
    private static Set<String> used(ClusterState state) {
        Set<String> used = new HashSet<>();
        state.stackUpdates().values().stream()
                .flatMap(StackUpdates::specs)
                .forEach(spec -> addNames(spec.getTask().getContainer().getImage(), used));
        state.services().values().forEach(service -> {
            addNames(service.getSpec().getTask().getContainer().getImage(), used);
            addNames(service.getPreviousSpec().getTask().getContainer().getImage(), used);
        });
        state.tasks()
                .values()
                .forEach(task -> addNames(task.getSpec().getContainer().getImage(), used));
        return used;
    }

    /** Adds {@code app:1} and {@code sha256:…} for a reference such as {@code localhost:5000/app:1@sha256:…}. */
    private static void addNames(String reference, Set<String> names) {
        int at = reference.indexOf('@');
        if (at >= 0) {
            names.add(reference.substring(at + 1));
        }
        String named = at < 0 ? reference : reference.substring(0, at);
        String tag = named.substring(named.indexOf('/') + 1);
        names.add(tag.indexOf(':') < 0 ? tag + ":latest" : tag);
    }
}
