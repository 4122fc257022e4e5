package io.skep.simulation.cluster;

import io.skep.control.command.NotificationCommands;
import io.skep.control.status.notification.NotificationOutbox;
import io.skep.control.status.notification.ObservedProblem;
import io.skep.control.status.notification.ProblemTracker;
import io.skep.simulation.environment.ViolationRecorder;
import io.skep.store.ClusterState;
import io.skep.store.Transaction;
import io.skep.wire.ChannelSettings;
import io.skep.wire.Command;
import io.skep.wire.Notification;
import io.skep.wire.NotificationChannel;
import io.skep.wire.UpdateNotifications;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Runs the production tracker and commands for notifications against problems that come and go, and a channel that
 * fails. Two runners overlap, as a former leader and its successor do, and crash between any two steps.
 *
 * <p>It has its own state, clock and random source, and does not affect the rest of a run.
 */
final class NotificationSimulation {
    private static final String CHANNEL = "phone";
    private static final List<String> PROBLEMS = List.of("disk", "node", "backup");
    private static final Duration DELAY = Duration.ofMinutes(2);
    private static final int FAULTY_TURNS = 900;
    private static final int RECOVERY_TURNS = 150;
    private static final int NOTICES_MAX = 20;
    private static final int ANNOUNCEMENTS_PER_HOUR = 3;

    private final ViolationRecorder verdict;
    private final Random random;
    private final List<ChannelRunner> runners = List.of(new ChannelRunner(), new ChannelRunner());
    private final Set<String> present = new TreeSet<>();
    private final Map<String, Instant> firstSeen = new TreeMap<>();
    private final Set<String> queuedIds = new TreeSet<>();
    private final Set<String> receivedIds = new TreeSet<>();

    /** The problems that the queued messages have announced and not resolved. */
    private final Set<String> open = new TreeSet<>();

    private final Map<String, List<Instant>> announcements = new TreeMap<>();
    private ClusterState state = ClusterState.empty();
    private Instant now = Instant.parse("2030-01-01T00:00:00Z");
    private int notices;
    private boolean faulty = true;

    NotificationSimulation(ViolationRecorder verdict, Random random) {
        this.verdict = verdict;
        this.random = random;
    }

    void run() {
        execute(UpdateNotifications.newBuilder()
                .setPut(ChannelSettings.newBuilder()
                        .setUrl("https://ntfy.test/topic")
                        .setDelaySeconds(DELAY.toSeconds())));
        for (int turn = 0; turn < FAULTY_TURNS; turn++) {
            now = now.plusSeconds(random.nextInt(10));
            switch (random.nextInt(20)) {
                case 0 -> toggle(PROBLEMS.get(random.nextInt(PROBLEMS.size())));
                case 1 -> runners.get(random.nextInt(runners.size())).crash();
                case 2 -> postNotice();
                case 3, 4, 5, 6, 7 -> runners.getLast().turn();
                default -> runners.getFirst().turn();
            }
        }
        faulty = false;
        for (int turn = 0; turn < RECOVERY_TURNS; turn++) {
            now = now.plus(DELAY);
            runners.getFirst().turn();
        }
        check(
                receivedIds.equals(queuedIds),
                "no lost notification",
                receivedIds.size() + " of " + queuedIds.size() + " messages arrived");
        check(
                open.equals(present),
                "one message per problem",
                "the messages report " + open + " instead of " + present);
    }

    private void toggle(String problem) {
        firstSeen.putIfAbsent(problem, now);
        if (!present.remove(problem)) {
            present.add(problem);
        }
    }

    private void postNotice() {
        if (notices++ < NOTICES_MAX) {
            commit(transaction -> NotificationOutbox.post(transaction, now, "shop", "failed", List.of(), ""));
        }
    }

    private void execute(UpdateNotifications.Builder change) {
        Command command = Command.newBuilder()
                .setUpdateNotifications(change.setChannel(CHANNEL))
                .build();
        commit(transaction -> NotificationCommands.execute(transaction, now, command));
    }

    private void commit(Consumer<Transaction> change) {
        Transaction transaction = new Transaction(state, now);
        change.accept(transaction);
        state = transaction.isEmpty() ? state : transaction.commit();
        for (Notification message : channel().getOutboxList()) {
            if (queuedIds.add(message.getId())) {
                PROBLEMS.stream().filter(message.getBody()::contains).forEach(problem -> inspect(message, problem));
            }
        }
    }

    private void inspect(Notification message, String problem) {
        if (message.getEvent() == Notification.Event.RESOLVED) {
            check(open.remove(problem), "one message per problem", problem + " was resolved without being open");
            return;
        }
        check(open.add(problem), "one message per problem", problem + " was announced twice");
        check(
                !now.isBefore(firstSeen.getOrDefault(problem, now).plus(DELAY)),
                "no notification flood",
                problem + " was announced early");
        List<Instant> recent = announcements.computeIfAbsent(problem, _ -> new ArrayList<>());
        recent.removeIf(now.minus(Duration.ofHours(1))::isAfter);
        recent.add(now);
        check(
                recent.size() <= ANNOUNCEMENTS_PER_HOUR,
                "no notification flood",
                problem + " was announced at " + recent);
    }

    private void check(boolean holds, String invariant, String detail) {
        if (!holds) {
            var _ = verdict.violation(invariant, detail);
        }
    }

    private NotificationChannel channel() {
        return NotificationCommands.require(state, CHANNEL);
    }

    /** The channel's thread on one manager. */
    private final class ChannelRunner {
        private UpdateNotifications.@Nullable Builder inFlight;

        void turn() {
            if (inFlight != null) {
                execute(inFlight);
                inFlight = null;
                return;
            }
            List<ObservedProblem> problems = present.stream()
                    .map(name -> new ObservedProblem(
                            name, Notification.Severity.WARNING, name, "", ObservedProblem.Handling.NORMAL))
                    .toList();
            Optional<UpdateNotifications.Progress> progress = ProblemTracker.advance(channel(), problems, now);
            if (progress.isPresent()) {
                inFlight = UpdateNotifications.newBuilder().setProgress(progress.get());
            } else if (channel().getOutboxCount() > 0) {
                inFlight = UpdateNotifications.newBuilder()
                        .setDelivery(deliver(channel().getOutbox(0)));
            }
        }

        private UpdateNotifications.Delivery.Builder deliver(Notification message) {
            boolean fails = faulty && random.nextBoolean();
            if (!fails) {
                receivedIds.add(message.getId());
            }
            return UpdateNotifications.Delivery.newBuilder()
                    .setMessageId(message.getId())
                    .setError(fails ? "refused" : "");
        }

        void crash() {
            inFlight = null;
        }
    }
}
