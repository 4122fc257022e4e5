package io.skep.backup.restic;

import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * One of Skep's snapshots in a repository.
 *
 * @param clusterId the cluster that made it; restic shows it as the host {@code skep-CLUSTER-ID}
 * @param tag what it contains
 */
public record ResticSnapshot(String id, Instant time, String clusterId, String tag) {
    public static final String STATE = "state";
    public static final String REGISTRY = "registry";

    /** The first pass of a volume backup, which only shortens the final one. It is never restored. */
    public static final String PARTIAL = "partial";

    static final String HOST_PREFIX = "skep-";

    private static final int SHORT_ID_LENGTH = 8;

    public static String volumeTag(String name) {
        return "volume=" + name;
    }

    public String shortId() {
        return id.substring(0, Math.min(SHORT_ID_LENGTH, id.length()));
    }

    /**
     * Returns the last of some snapshots that is not after a time, compared in whole seconds as listings show them.
     *
     * @param snapshots oldest first
     * @param notAfter null for no limit
     */
    public static Optional<ResticSnapshot> latest(List<ResticSnapshot> snapshots, @Nullable Instant notAfter) {
        return snapshots.reversed().stream()
                .filter(snapshot -> notAfter == null
                        || !snapshot.time().truncatedTo(ChronoUnit.SECONDS).isAfter(notAfter))
                .findFirst();
    }
}
