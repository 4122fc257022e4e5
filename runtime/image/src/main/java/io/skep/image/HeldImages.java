package io.skep.image;

import io.skep.image.ImageStore.NameRecord;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;

/**
 * Keeps the content of the images that restore points need. A user removes such an image as in Docker, and no longer
 * sees it; only its disk space is freed later. Thread-safe.
 */
public final class HeldImages {
    private final ImageStore store;

    HeldImages(ImageStore store) {
        this.store = store;
    }

    /** Sets the source of the IDs to keep, which is asked at each removal. */
    public void setWanted(Supplier<Set<String>> ids) {
        store.setHeldIds(ids);
    }

    private Optional<NameRecord> find(String id) {
        return store.namesWithHeld().stream()
                .filter(each -> hasAny(each, Set.of(id)))
                .min(Comparator.comparing(HeldImages::isHidden));
    }

    private boolean hasAny(NameRecord name, Set<String> ids) {
        return store.variants(name.target()).stream().anyMatch(each -> ids.contains(each.id()));
    }

    private static boolean isHidden(NameRecord name) {
        return name.name().startsWith(ImageStore.HELD);
    }

    /** Returns whether an image is stored, even if it has been removed. */
    public boolean has(String id) {
        return find(id).isPresent();
    }

    /** Brings a removed image back as a dangling one, if it was kept. */
    public void reveal(String id) {
        find(id).filter(HeldImages::isHidden)
                .ifPresent(
                        held -> store.name(ImageStore.DANGLING + held.target().digest(), held.target()));
    }

    /** Deletes the removed images that are no longer wanted. */
    public void sweep() {
        store.removeNames(
                store.namesWithHeld().stream()
                        .filter(each -> isHidden(each) && !store.isHeld(each.target()))
                        .toList(),
                false);
    }

    /** Returns the size of the layers that only some removed images have. */
    public long bytes(Set<String> ids) {
        List<NameRecord> names = store.namesWithHeld();
        Map<String, Long> layers = store.layerBytes(names.stream()
                .filter(each -> isHidden(each) && hasAny(each, ids))
                .toList());
        if (!layers.isEmpty()) {
            layers.keySet()
                    .removeAll(store.layerBytes(names.stream()
                                    .filter(each -> !isHidden(each))
                                    .toList())
                            .keySet());
        }
        return layers.values().stream().mapToLong(Long::longValue).sum();
    }
}
