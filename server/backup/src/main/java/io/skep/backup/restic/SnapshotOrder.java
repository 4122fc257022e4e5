package io.skep.backup.restic;

import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;

/**
 * Orders snapshots as they were made, whatever the clocks of their nodes said. Each snapshot is tagged with a number
 * above all those in the repository, so the order also survives the restore of an earlier cluster state.
 *
 * <p>Skep 0.2 writes no numbers. Its snapshots are ordered by time among themselves, and precede the first numbered one
 * that found them in the repository.
 */
final class SnapshotOrder {
    static final String NUMBER = "number=";
    static final String AFTER = "after=";

    private SnapshotOrder() {}

    /** Returns the tags that put a new snapshot after the existing ones, separated by commas. */
    static String tagsAfter(List<ResticSnapshot> existing) {
        long number = existing.stream().mapToLong(ResticSnapshot::number).max().orElse(0) + 1;
        long unnumbered = existing.stream()
                .filter(each -> each.number() == 0 && !each.tag().equals(ResticSnapshot.PARTIAL))
                .mapToLong(each -> each.time().getEpochSecond())
                .max()
                .orElse(0);
        return NUMBER + number + (unnumbered > 0 ? "," + AFTER + unnumbered : "");
    }

    /** Returns the snapshots, oldest first. */
    static List<ResticSnapshot> sorted(List<ResticSnapshot> snapshots) {
        // For each time, the first number that followed an unnumbered snapshot of that time.
        NavigableMap<Long, Long> followers = new TreeMap<>();
        snapshots.stream()
                .filter(each -> each.number() > 0)
                .sorted(Comparator.comparingLong(ResticSnapshot::number))
                .forEachOrdered(each -> {
                    if (followers.ceilingKey(each.afterEpochSecond()) == null) {
                        followers.put(each.afterEpochSecond(), each.number());
                    }
                });
        return snapshots.stream()
                .sorted(Comparator.comparingLong((ResticSnapshot each) -> position(each, followers))
                        .thenComparing(each -> each.number() > 0)
                        .thenComparing(ResticSnapshot::time))
                .toList();
    }

    private static long position(ResticSnapshot snapshot, NavigableMap<Long, Long> followers) {
        if (snapshot.number() > 0) {
            return snapshot.number();
        }
        Map.Entry<Long, Long> follower = followers.ceilingEntry(snapshot.time().getEpochSecond());
        return follower == null ? Long.MAX_VALUE : follower.getValue();
    }
}
