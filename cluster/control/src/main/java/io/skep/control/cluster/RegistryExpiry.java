package io.skep.control.cluster;

import io.skep.control.access.RegistryNames;
import io.skep.store.ClusterState;
import io.skep.wire.Registry;
import io.skep.wire.RegistryImage;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Selects expired images in the cluster registry: those past their retention period that no service uses or would use
 * after a rollback, and that no retained image refers to.
 */
public final class RegistryExpiry {
    /** How long a manifest stays that lost its last tag to another: time to go back to it. */
    static final Duration UNTAGGED_MAX = Duration.ofDays(7);

    private RegistryExpiry() {}

    /** Returns the ids of the images whose time is over. */
    public static List<String> expiredImages(ClusterState state, Instant now) {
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
            if (young || used.stream().anyMatch(each -> refersTo(each, image))) {
                staying.add(image.getId());
            }
        }
        // What stays keeps its manifest, that those it lists, and all that says something of them.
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
                .sorted()
                .toList();
    }

    private static boolean isYounger(RegistryImage image, Duration age, Instant now) {
        return Instant.ofEpochSecond(image.getMeta().getUpdatedAt().getSeconds())
                .isAfter(now.minus(age));
    }

    /** Returns the images that services and tasks name. */
    private static Set<String> used(ClusterState state) {
        Set<String> used = new HashSet<>();
        state.services().values().forEach(service -> {
            used.add(service.getSpec().getTask().getContainer().getImage());
            used.add(service.getPreviousSpec().getTask().getContainer().getImage());
        });
        state.tasks()
                .values()
                .forEach(task -> used.add(task.getSpec().getContainer().getImage()));
        return used;
    }

    /** Whether a name such as {@code localhost:5000/app:1@sha256:…} is that of an image, by its tag or its digest. */
    private static boolean refersTo(String name, RegistryImage image) {
        int slash = name.indexOf('/');
        int at = name.indexOf('@');
        if (at >= 0 && name.substring(at + 1).equals(image.getDigest())) {
            return true;
        }
        String rest = name.substring(slash + 1, at < 0 ? name.length() : at);
        return image.getId().equals(rest.indexOf(':') < 0 ? rest + ":latest" : rest);
    }
}
