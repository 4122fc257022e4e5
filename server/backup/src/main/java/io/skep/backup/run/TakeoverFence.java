package io.skep.backup.run;

import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.common.container.SavedApps;
import io.skep.control.model.Lookups;
import io.skep.store.ClusterState;
import io.skep.wire.Cluster;
import java.io.IOException;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * The repository's record of which machine runs a cluster. A replaced manager may reach the repository long before it
 * reaches its successor, and its backups would count as the newest, so the successor leaves a mark there.
 */
public final class TakeoverFence {
    private static final int APPS_SHOWN_MAX = 10;

    private TakeoverFence() {}

    /**
     * A later takeover or restore than this manager knows of.
     *
     * @param newer the apps and volumes that have been backed up since
     */
    public record Replacement(Instant at, List<String> newer) {
        public String text() {
            return "another machine took over from this manager at " + at
                    + (newer.isEmpty()
                            ? ""
                            : ", and has made newer backups of "
                                    + String.join(", ", newer.subList(0, Math.min(newer.size(), APPS_SHOWN_MAX)))
                                    + (newer.size() > APPS_SHOWN_MAX ? " and more" : ""));
        }

        /** Returns advice, and a command on a line of its own. */
        public String fix() {
            return "connect this machine to that one; if that one is gone for good, switch it off, and take over again:\nskep recover";
        }
    }

    /** Returns the mark of a successor, or else leaves this manager's own. */
    public static Optional<Replacement> check(ClusterState state, ResticDirectories directories)
            throws IOException, InterruptedException {
        Cluster cluster = Lookups.requireCluster(state);
        long own = Math.max(
                cluster.getTakeover().getAt().getSeconds(),
                cluster.getRestoredAt().getSeconds());
        try (Restic restic = new Restic(BackupRunner.settings(state).getRepository(), directories)) {
            List<ResticSnapshot> existing = restic.snapshots();
            List<ResticSnapshot> ofCluster = existing.stream()
                    .filter(each -> each.clusterId().equals(cluster.getId()))
                    .toList();
            ResticSnapshot mark = ofCluster.stream()
                    .filter(each -> each.tag().equals(ResticSnapshot.TAKEOVER))
                    .max(Comparator.comparingLong(TakeoverFence::seconds))
                    .orElse(null);
            long marked = mark == null ? 0 : seconds(mark);
            // A cluster that was given this repository since then is the owner's choice.
            if (mark != null
                    && marked > Math.max(own, cluster.getBackups().getSince().getSeconds())) {
                return Optional.of(new Replacement(Instant.ofEpochSecond(marked), savedAfter(mark, ofCluster)));
            } else if (own > marked) {
                String generation =
                        ResticSnapshot.generationTag(cluster.getTakeover().getManagerId(), own);
                var _ = restic.backUp(
                        ResticSnapshot.TAKEOVER,
                        new byte[] {'\n'},
                        cluster.getId(),
                        Restic.asLatest(ResticSnapshot.TAKEOVER + "," + generation, existing));
            }
            return Optional.empty();
        }
    }

    private static long seconds(ResticSnapshot mark) {
        String seconds = mark.generation().replaceFirst(".*/", "");
        return seconds.matches("[0-9]{1,11}") ? Long.parseLong(seconds) : 0;
    }

    /** A project's data has the tag {@code volume=NODE/PROJECT/NAME}. */
    private static List<String> savedAfter(ResticSnapshot mark, List<ResticSnapshot> snapshots) {
        String prefix = ResticSnapshot.volumeTag("");
        return snapshots.stream()
                .filter(each -> each.number() > mark.number() && each.tag().startsWith(prefix))
                .map(each -> each.tag().substring(prefix.length()).replaceFirst("^[^/]+/([^/]+)/.*", "$1"))
                .filter(name -> !name.equals(SavedApps.NODE))
                .map(SavedApps::appName)
                .distinct()
                .sorted()
                .toList();
    }
}
