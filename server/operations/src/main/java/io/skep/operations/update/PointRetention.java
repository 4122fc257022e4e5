package io.skep.operations.update;

import com.google.protobuf.Timestamp;
import io.skep.common.Times;
import io.skep.wire.ProjectVersions;
import io.skep.wire.ProjectVersions.Update;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;

/** Decides which restore points go first. */
final class PointRetention {
    static final Duration AGE_MAX = Duration.ofDays(14);
    static final int POINTS_PER_APP_MAX = 5;

    /** A version that a developer replaces within this time has not shown that it works. */
    static final Duration PROVEN = Duration.ofMinutes(10);

    /** How much a point is worth. The constants are in the order in which points go. */
    enum Rank {
        EARLIER,
        /** From just before its app's last update. */
        NEWEST,
        /** The last one at which its app was well. */
        WELL
    }

    record Candidate(String project, Update update, Rank rank) {}

    private PointRetention() {}

    /** Returns the points of some projects, in the order in which they go. */
    static List<Candidate> candidates(Map<String, ProjectVersions> projects) {
        List<Candidate> all = new ArrayList<>();
        projects.forEach((project, versions) -> {
            List<Update> points = points(versions);
            Optional<Update> well = lastWell(points);
            for (Update update : points) {
                all.add(new Candidate(
                        project,
                        update,
                        well.equals(Optional.of(update))
                                ? Rank.WELL
                                : update.equals(points.getLast()) ? Rank.NEWEST : Rank.EARLIER));
            }
        });
        all.sort(Comparator.comparing(Candidate::rank)
                .thenComparingLong(each -> each.update().getAt().getSeconds())
                .thenComparingInt(each -> each.update().getNumber()));
        return all;
    }

    static List<Update> points(ProjectVersions versions) {
        return versions.getUpdatesList().stream().filter(Update::hasPoint).toList();
    }

    /** Without a proven one, that is the one before a series of quick updates. */
    private static Optional<Update> lastWell(List<Update> points) {
        List<Update> working =
                points.stream().filter(each -> each.getFailingCount() == 0).toList();
        return working.reversed().stream()
                .filter(each -> each.getRanSeconds() >= PROVEN.toSeconds())
                .findFirst()
                .or(() -> working.stream().findFirst());
    }

    /** Returns the points of a project that are too old or too many. */
    static List<Candidate> expired(String project, ProjectVersions versions, Instant now) {
        List<Candidate> points = candidates(Map.of(project, versions));
        return IntStream.range(0, points.size())
                .filter(index -> index < points.size() - POINTS_PER_APP_MAX
                        || isOld(points.get(index).update().getAt(), now))
                .mapToObj(points::get)
                .toList();
    }

    static boolean isOld(Timestamp time, Instant now) {
        return Times.of(time).plus(AGE_MAX).isBefore(now);
    }

    /**
     * Returns the update that a rollback undoes unless the owner names one: the last, or the first of a series in which
     * each has left a service failing that it had changed.
     */
    static Optional<Update> toUndo(ProjectVersions versions) {
        List<Update> updates = versions.getUpdatesList();
        int chosen = updates.size() - 1;
        for (int index = chosen; index > 0 && hasBroken(updates.get(index - 1), updates.get(index)); index--) {
            chosen = updates.get(index - 1).hasPoint() ? index - 1 : chosen;
        }
        return chosen < 0 ? Optional.empty() : Optional.of(updates.get(chosen));
    }

    private static boolean hasBroken(Update earlier, Update next) {
        return !earlier.hasUndoneAt()
                && !next.hasUndoneAt()
                && earlier.getChangesList().stream()
                        .anyMatch(change -> next.getFailingList().contains(change.getService()));
    }
}
