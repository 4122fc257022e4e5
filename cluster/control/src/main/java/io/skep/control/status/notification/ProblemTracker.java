package io.skep.control.status.notification;

import io.skep.common.Times;
import io.skep.control.status.notification.ObservedProblem.Handling;
import io.skep.wire.Notification.Event;
import io.skep.wire.Notification.Severity;
import io.skep.wire.NotificationChannel;
import io.skep.wire.TrackedProblem;
import io.skep.wire.UpdateNotifications.Progress;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * Decides which messages a channel gets, from what it has been told and the current problems.
 *
 * <p>A problem is announced once it has lasted for the channel's delay, and again if it becomes critical. It is
 * resolved once it has stayed away for a time that grows with each relapse, so that a flapping problem stays open
 * instead of flooding. Problems that become due at about the same time share a message.
 *
 * <p>At most {@value #PROBLEMS_MAX} problems are tracked, and notices only up to half of that. Further ones wait.
 */
public final class ProblemTracker {
    static final int PROBLEMS_MAX = 500;
    private static final int DESCRIBED_MAX = 3;
    private static final Duration EXPECTED_DELAY = Duration.ofMinutes(15);
    private static final Duration SETTLING_MAX = Duration.ofSeconds(30);
    private static final List<Duration> QUIET_AFTER_RELAPSE =
            List.of(Duration.ofMinutes(15), Duration.ofHours(1), Duration.ofHours(4));
    private static final Duration FORGOTTEN_AFTER = Duration.ofHours(6);

    private final Map<String, TrackedProblem.Builder> tracked = new LinkedHashMap<>();
    private final Map<String, ObservedProblem> observed = new LinkedHashMap<>();
    private final Progress.Builder progress = Progress.newBuilder();
    private final Duration delay;
    private final Duration settling;
    private final Instant now;

    private ProblemTracker(NotificationChannel channel, List<ObservedProblem> problems, Instant now) {
        this.delay = Duration.ofSeconds(channel.getSettings().getDelaySeconds());
        this.settling = Collections.min(List.of(delay.dividedBy(4), SETTLING_MAX));
        this.now = now;
        channel.getProblemsList().forEach(problem -> tracked.put(problem.getKey(), problem.toBuilder()));
        problems.forEach(problem -> observed.putIfAbsent(problem.key(), problem));
        progress.setVersion(channel.getMeta().getVersion().getIndex());
    }

    /**
     * Returns the channel's next state and new messages, or nothing if it stays as it is.
     *
     * @param problems most important first
     */
    public static Optional<Progress> advance(NotificationChannel channel, List<ObservedProblem> problems, Instant now) {
        return Optional.of(new ProblemTracker(channel, problems, now).next())
                .filter(next -> !next.getProblemsList().equals(channel.getProblemsList()));
    }

    private Progress next() {
        tracked.values().forEach(this::update);
        boolean full = tracked.size() >= PROBLEMS_MAX;
        tracked.values().removeIf(problem -> isForgotten(problem, full));
        observed.values().forEach(this::admit);
        resolve();
        announce();
        tracked.values().forEach(progress::addProblems);
        return progress.build();
    }

    private void admit(ObservedProblem problem) {
        int limit = problem.severity() == Severity.INFO ? PROBLEMS_MAX / 2 : PROBLEMS_MAX;
        if (problem.handling() != Handling.MUTED && tracked.size() < limit) {
            tracked.putIfAbsent(
                    problem.key(),
                    TrackedProblem.newBuilder()
                            .setKey(problem.key())
                            .setObserved(problem.severity())
                            .setSince(Times.of(now)));
        }
    }

    private void update(TrackedProblem.Builder problem) {
        ObservedProblem current = observed.get(problem.getKey());
        Severity severity = current == null
                ? Severity.NONE
                : current.handling() == Handling.MUTED ? problem.getAnnounced() : current.severity();
        boolean wasAbsent = isAbsent(problem);
        boolean wasNews = isNews(problem);
        problem.setObserved(severity);
        boolean clockWentBack = since(problem).isAfter(now);
        if (wasAbsent != isAbsent(problem) || wasNews != isNews(problem) || clockWentBack) {
            problem.setSince(Times.of(now));
        }
    }

    private boolean isForgotten(TrackedProblem.Builder problem, boolean full) {
        boolean neverSent = problem.getAnnounced() == Severity.NONE && problem.getResolutions() == 0;
        return isAbsent(problem)
                && !isOpen(problem)
                && (neverSent || full || now.isAfter(since(problem).plus(FORGOTTEN_AFTER)));
    }

    private void announce() {
        List<ObservedProblem> due = due(
                observed.values().stream()
                        .filter(problem -> tracked.containsKey(problem.key()) && isNews(recordOf(problem)))
                        .toList(),
                problem -> since(recordOf(problem)).plus(delayOf(problem)));
        announce(
                Event.PROBLEM,
                due.stream()
                        .filter(problem -> problem.severity() != Severity.INFO)
                        .toList());
        announce(
                Event.NOTICE,
                due.stream()
                        .filter(problem -> problem.severity() == Severity.INFO)
                        .toList());
    }

    private void announce(Event event, List<ObservedProblem> problems) {
        if (problems.isEmpty()) {
            return;
        }
        List<String> paragraphs = new ArrayList<>();
        problems.stream().limit(DESCRIBED_MAX).forEach(problem -> paragraphs.add(describe(problem)));
        if (problems.size() > DESCRIBED_MAX) {
            paragraphs.add(problems.stream()
                    .skip(DESCRIBED_MAX)
                    .map(ObservedProblem::title)
                    .collect(Collectors.joining("\n", "Run \"skep status\" for the fixes of these:\n", "")));
        }
        problems.forEach(problem -> recordOf(problem)
                .setAnnounced(problem.severity())
                .setTitle(problem.title())
                .setUrl(problem.url()));
        progress.addMessages(NotificationText.message(
                        event,
                        Collections.max(
                                problems.stream().map(ObservedProblem::severity).toList()),
                        title(problems.stream().map(ObservedProblem::title).toList()),
                        String.join("\n\n", paragraphs),
                        now)
                .toBuilder()
                .setUrl(problems.getFirst().url()));
    }

    private String describe(ObservedProblem problem) {
        TrackedProblem.Builder record = recordOf(problem);
        return record.getResolutions() == 0
                ? problem.text()
                : problem.text() + "\nThis problem has returned. It counts as resolved after "
                        + quietTime(record).toMinutes() + " minutes without it.";
    }

    private void resolve() {
        List<TrackedProblem.Builder> due = due(
                tracked.values().stream()
                        .filter(problem -> isOpen(problem) && isAbsent(problem))
                        .toList(),
                problem -> since(problem).plus(quietTime(problem)));
        if (due.isEmpty()) {
            return;
        }
        List<String> titles =
                due.stream().map(problem -> "Resolved: " + problem.getTitle()).toList();
        progress.addMessages(
                NotificationText.message(Event.RESOLVED, Severity.INFO, title(titles), String.join("\n", titles), now)
                        .toBuilder()
                        .setUrl(due.getFirst().getUrl()));
        for (TrackedProblem.Builder problem : due) {
            problem.clearAnnounced().clearTitle().clearUrl().setSince(Times.of(now));
            problem.setResolutions(Math.min(problem.getResolutions() + 1, QUIET_AFTER_RELAPSE.size()));
        }
    }

    /** Returns the items that are due, or none while another one is about to join the first. */
    private <T> List<T> due(List<T> items, Function<T, Instant> dueAt) {
        Instant latest = items.stream()
                .map(dueAt)
                .min(Comparator.naturalOrder())
                .orElse(now)
                .plus(settling);
        return items.stream().map(dueAt).anyMatch(time -> time.isAfter(now) && !time.isAfter(latest))
                ? List.of()
                : items.stream().filter(item -> !dueAt.apply(item).isAfter(now)).toList();
    }

    private Duration delayOf(ObservedProblem problem) {
        return problem.handling() == Handling.EXPECTED ? Collections.max(List.of(delay, EXPECTED_DELAY)) : delay;
    }

    private Duration quietTime(TrackedProblem.Builder problem) {
        return problem.getResolutions() == 0 ? settling : QUIET_AFTER_RELAPSE.get(problem.getResolutions() - 1);
    }

    private TrackedProblem.Builder recordOf(ObservedProblem problem) {
        return Objects.requireNonNull(tracked.get(problem.key()));
    }

    private static String title(List<String> titles) {
        return titles.getFirst() + (titles.size() == 1 ? "" : " (and " + (titles.size() - 1) + " more)");
    }

    private static Instant since(TrackedProblem.Builder problem) {
        return Times.of(problem.getSince());
    }

    private static boolean isAbsent(TrackedProblem.Builder problem) {
        return problem.getObserved() == Severity.NONE;
    }

    private static boolean isNews(TrackedProblem.Builder problem) {
        return problem.getObservedValue() > problem.getAnnouncedValue();
    }

    /** Returns whether the channel is owed a resolution. */
    private static boolean isOpen(TrackedProblem.Builder problem) {
        return problem.getAnnouncedValue() > Severity.INFO_VALUE;
    }
}
