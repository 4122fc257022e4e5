package io.skep.common.volume;

import io.skep.common.text.ControlCharacters;
import java.util.Collection;
import java.util.List;

/**
 * The difference between the {@code VOLUME} instructions of a service's image and of its next one. PostgreSQL 18, for
 * example, moved its data directory, and starts empty beside the mount of version 17.
 *
 * @param added the paths that only the next image declares
 * @param left the paths with data that the next image no longer declares, or hides in part; empty unless it adds one
 */
public record ImageVolumeChange(List<String> added, List<String> left) {
    public static final ImageVolumeChange NONE = new ImageVolumeChange(List.of(), List.of());

    /**
     * Compares two images. All paths are normalized.
     *
     * @param data the paths at which the service has data, and would go on mounting it
     * @param settled the paths that need no volume, because the owner has decided about them
     */
    public static ImageVolumeChange of(
            Collection<String> before, Collection<String> after, Collection<String> data, Collection<String> settled) {
        List<String> added = after.stream()
                .filter(path -> !before.contains(path) && !data.contains(path) && !settled.contains(path))
                .sorted()
                .toList();
        List<String> left = data.stream()
                .filter(path -> !settled.contains(path))
                .filter(path -> (before.contains(path) && !after.contains(path))
                        || added.stream().anyMatch(inner -> inner.startsWith(path + "/")))
                .sorted()
                .distinct()
                .toList();
        return added.isEmpty() ? NONE : new ImageVolumeChange(added, left);
    }

    /** Returns those paths of an image's configuration at which a volume can be kept, normalized. */
    public static List<String> keepable(Collection<String> declared) {
        return declared.stream()
                .filter(path -> path.startsWith("/") && !path.contains("{{"))
                .map(MountLabels::normalized)
                .filter(path -> !path.equals("/"))
                .distinct()
                .toList();
    }

    public boolean leavesData() {
        return !left.isEmpty();
    }

    /** Describes a change that leaves data. */
    public String describe() {
        return ControlCharacters.escape("the new image has its volume at " + String.join(", ", added)
                + ", so it may start without the data in " + String.join(", ", left));
    }
}
