package io.skep.backup.restic;

import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * One of Skep's snapshots in a repository. The snapshot with the recipes of a run has a {@link SnapshotPart} in its
 * tags for each app and each of its volumes and host paths, and stands for all those.
 *
 * @param clusterId the cluster that created it; restic shows it as the host {@code skep-CLUSTER-ID}
 * @param time the creation time by that node's clock, which may have been wrong
 * @param tag identifies the content
 * @param generation the volume record and the generation of its data, as {@code UID/NUMBER}; empty if unknown
 * @param number its sequence number in the {@link SnapshotOrder}, or 0
 * @param afterEpochSecond the latest time among the unnumbered snapshots that existed before it
 * @param path where the content is in the snapshot; empty if that has nothing else
 */
public record ResticSnapshot(
        String id,
        Instant time,
        String clusterId,
        String tag,
        String generation,
        long number,
        long afterEpochSecond,
        SnapshotFacts facts,
        String path) {
    public static final String STATE = "state";
    public static final String REGISTRY = "registry";
    public static final String FILES = "files";

    /** The first pass of a volume backup, which the final one builds on. It is never restored. */
    public static final String PARTIAL = "partial";

    /** The mark of a takeover, whose time is its generation. It has no data. */
    public static final String TAKEOVER = "takeover";

    /** What Skep tries to delete, to see whether a repository is append-only. */
    public static final String PROBE = "deletion-test";

    static final String HOST_PREFIX = "skep-";

    private static final String GENERATION = "generation=";
    private static final int SHORT_ID_LENGTH = 8;

    /** Reads restic's tags, of which the first says what the snapshot contains. */
    static List<ResticSnapshot> of(String id, Instant time, String clusterId, List<String> tags) {
        List<SnapshotPart> parts =
                tags.stream().flatMap(tag -> SnapshotPart.parse(tag).stream()).toList();
        return (parts.isEmpty() ? List.of(new SnapshotPart("", "", tags)) : parts)
                .stream()
                        .map(part -> new ResticSnapshot(
                                part.snapshot().isEmpty() ? id : part.snapshot(),
                                time,
                                clusterId,
                                part.tags().getFirst(),
                                value(part.tags(), GENERATION),
                                number(tags, SnapshotOrder.NUMBER),
                                number(tags, SnapshotOrder.AFTER),
                                SnapshotFacts.parse(part.tags()),
                                part.path()))
                        .toList();
    }

    /** Returns {@code ID} or {@code ID:PATH}, as restic writes it. */
    public String reference() {
        return path.isEmpty() ? id : id + ":" + path;
    }

    private static String value(List<String> tags, String prefix) {
        return tags.stream()
                .filter(tag -> tag.startsWith(prefix))
                .map(tag -> tag.substring(prefix.length()))
                .findFirst()
                .orElse("");
    }

    private static long number(List<String> tags, String prefix) {
        String value = value(tags, prefix);
        return value.matches("[0-9]{1,18}") ? Long.parseLong(value) : 0;
    }

    public static String generationTag(String uid, long generation) {
        return GENERATION + uid + "/" + generation;
    }

    public static String volumeTag(String name) {
        return "volume=" + name;
    }

    /** Whether a short or full ID, which may be empty, names this snapshot. */
    public boolean hasId(String other) {
        return !other.isEmpty() && id.startsWith(other);
    }

    public String shortId() {
        return id.substring(0, Math.min(SHORT_ID_LENGTH, id.length()));
    }

    /**
     * Returns the last of some snapshots or, given a time, the one whose time is closest before it. Times are compared
     * in whole seconds, so each time in a listing selects its snapshot.
     *
     * @param snapshots oldest first
     * @param notAfter null for no limit
     */
    public static Optional<ResticSnapshot> latest(List<ResticSnapshot> snapshots, @Nullable Instant notAfter) {
        if (notAfter == null) {
            return snapshots.reversed().stream().findFirst();
        }
        return snapshots.stream()
                .filter(snapshot -> snapshot.time().getEpochSecond() <= notAfter.getEpochSecond())
                .reduce((best, next) ->
                        next.time().getEpochSecond() < best.time().getEpochSecond() ? best : next);
    }
}
