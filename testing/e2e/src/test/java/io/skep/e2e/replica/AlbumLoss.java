package io.skep.e2e.replica;

import static io.skep.e2e.replica.GuestCampaign.require;

import io.skep.common.json.JsonView;
import io.skep.e2e.replica.AlbumClient.Upload;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Compares the album's data with what it has acknowledged.
 *
 * @param contents from {@link AlbumClient#contents}, read after those uploads
 */
record AlbumLoss(List<Upload> acknowledged, JsonView contents) {
    /** In the order in which the app writes to them. */
    static final List<String> STORES = List.of("uploads", "db", "queue");

    private Set<Long> stored(String store) {
        return contents.list(store).stream().map(JsonView::number).collect(Collectors.toSet());
    }

    List<Upload> lost(String store) {
        Set<Long> stored = stored(store);
        return acknowledged.stream()
                .filter(upload -> !stored.contains(upload.number()))
                .toList();
    }

    /**
     * Requires that only some stores have lost anything, and that those look as after one power cut between two times.
     *
     * @param copied the stores that a periodic copy may have replaced
     */
    void requireWithin(List<String> copied, Instant stated, Instant cut) {
        require(contents.list("damage").isEmpty(), "PostgreSQL is damaged: " + contents.strings("damage"));
        for (String store : STORES) {
            List<Upload> lost = lost(store);
            if (!lost.isEmpty()) {
                String what = "%s has lost %d writes, from %s to %s"
                        .formatted(store, lost.size(), lost.getFirst(), lost.getLast());
                require(copied.contains(store), what + ", but no loss was predicted for it");
                require(!lost.getFirst().acknowledged().isBefore(stated), what + ", but the stated time is " + stated);
                require(lost.getLast().sent().isBefore(cut), what + ", but the power was cut at " + cut);
                require(
                        acknowledged.indexOf(lost.getLast()) - acknowledged.indexOf(lost.getFirst()) + 1 == lost.size(),
                        what + ", but has some in between");
            }
        }
        for (int i = 1; i < copied.size(); i++) {
            String earlier = copied.get(i - 1);
            String later = copied.get(i);
            require(
                    stored(earlier).containsAll(stored(later)),
                    later + " has photos that " + earlier + " lacks: " + this);
            // One upload may have been under way.
            require(
                    lost(later).size() <= lost(copied.getFirst()).size() + 1,
                    "the copies are from different times: " + this);
        }
    }

    @Override
    public String toString() {
        return STORES.stream()
                .map(store -> store + " " + lost(store).size())
                .collect(Collectors.joining(", ", "of " + acknowledged.size() + " writes, lost in ", ""));
    }
}
