package io.skep.e2e.storage;

import static io.skep.e2e.storage.DataCampaign.log;

import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.storage.OwnerSteps.Steps;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Random;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Runs random {@link OwnerAction}s, alone and in pairs, on PostgreSQL and a web service with a published port and an
 * HTTPS name, first with three managers and then with one. {@link OwnerChecks} judges each round, and the campaign
 * continues after a violation if the application can be brought back. {@code bin/trial owner-faults} runs it.
 */
final class OwnerCampaign {
    private final LedgerCluster cluster;
    private final LedgerOwner owner;
    private final OwnerChecks checks;
    private final DataOperations operations;
    private final OwnerSteps steps;
    private final List<String> violations;
    private final List<String> played = new ArrayList<>();

    private OwnerCampaign(LedgerCluster cluster, LedgerOwner owner, LedgerClient client, List<String> violations) {
        this.cluster = cluster;
        this.owner = owner;
        this.violations = violations;
        this.checks = new OwnerChecks(owner, client, DataCampaign::log, this::report);
        this.operations = new DataOperations(cluster, owner, client, checks);
        this.steps = new OwnerSteps(cluster, owner, client, checks, operations);
    }

    /**
     * Usage: {@code OwnerCampaign SECONDS SEED DIRECTORY MANAGERS[,MANAGERS] [ACTIONS]}. Exits with 1 after a
     * violation, and with 2 if an action is unknown.
     */
    public static void main(String[] arguments) throws IOException {
        List<Integer> phases =
                Stream.of(arguments[3].split(",", -1)).map(Integer::valueOf).toList();
        Duration each = Duration.ofSeconds(Long.parseLong(arguments[0])).dividedBy(phases.size());
        List<List<OwnerAction>> replayed = arguments.length > 4 ? parseOrExit(arguments[4]) : List.of();
        Iterator<List<OwnerAction>> random = randomRounds(new Random(Long.parseLong(arguments[1])));
        List<String> violations = new ArrayList<>();
        for (int managers : phases) {
            log("seed " + arguments[1] + ", managers: " + managers);
            try (Lab lab = new Lab("ownerf")) {
                LedgerCluster cluster = LedgerCluster.form(lab, managers);
                try {
                    if (replayed.isEmpty()) {
                        run(cluster, random, each, violations);
                    } else {
                        run(cluster, replayed.iterator(), Duration.ofDays(1), violations);
                    }
                } finally {
                    cluster.saveLogs(Files.createDirectories(Path.of(arguments[2], "managers-" + managers)));
                }
            } catch (AssertionError e) {
                log("VIOLATION: " + e.getMessage());
                violations.add("managers: " + managers + ", the run ended: " + firstLine(e.getMessage()));
            }
        }
        violations.forEach(DataCampaign::log);
        log(violations.size() + " violations; the logs are in " + arguments[2]);
        System.exit(violations.isEmpty() ? 0 : 1);
    }

    private static List<List<OwnerAction>> parseOrExit(String actions) {
        try {
            return OwnerAction.parseRounds(actions);
        } catch (IllegalArgumentException e) {
            System.err.println("owner-faults: " + e.getMessage());
            System.exit(2);
            throw e;
        }
    }

    /**
     * Half of the rounds are a cell of the conflict table. In the others, every action leads a round before any leads a
     * second one, alone, with another action, or during an operation on the data.
     */
    private static Iterator<List<OwnerAction>> randomRounds(Random random) {
        List<OwnerAction> left = new ArrayList<>();
        List<OwnerAction> onData =
                OwnerAction.ALL.stream().filter(OwnerAction::isOnData).toList();
        Supplier<OwnerAction> operation = () -> onData.get(random.nextInt(onData.size()));
        Supplier<List<OwnerAction>> next = () -> {
            if (random.nextBoolean()) {
                return List.of(operation.get(), operation.get());
            }
            if (left.isEmpty()) {
                left.addAll(OwnerAction.ALL);
                left.removeAll(onData);
                Collections.shuffle(left, random);
            }
            OwnerAction first = left.removeLast();
            List<OwnerAction> round = switch (random.nextInt(3)) {
                case 0 -> List.of(first);
                case 1 -> List.of(first, OwnerAction.ALL.get(random.nextInt(OwnerAction.ALL.size())));
                default -> List.of(operation.get(), first);
            };
            return round.getFirst().canPairWith(round.getLast()) ? round : List.of(first);
        };
        return Stream.generate(next).iterator();
    }

    private static void run(
            LedgerCluster cluster, Iterator<List<OwnerAction>> rounds, Duration duration, List<String> violations)
            throws IOException {
        LedgerOwner owner = new LedgerOwner(cluster, DataCampaign::log);
        Path root = owner.setUp();
        List<LedgerEntrance> entrances = cluster.lab().hosts().stream()
                .flatMap(host -> Stream.of(LedgerEntrance.publishedPort(host), new LedgerEntrance(host, root)))
                .toList();
        try (LedgerClient client = new LedgerClient(entrances, OwnerChecks.WRITE_INTERVAL)) {
            client.start();
            new OwnerCampaign(cluster, owner, client, violations).play(rounds, duration);
        }
    }

    private void play(Iterator<List<OwnerAction>> rounds, Duration duration) {
        checks.awaitRecovery();
        long end = System.nanoTime() + duration.toNanos();
        try {
            while (System.nanoTime() < end && rounds.hasNext()) {
                List<OwnerAction> round = rounds.next();
                played.add(OwnerAction.format(round));
                log("round " + played.size() + ": " + played.getLast());
                try {
                    play(round);
                } catch (AssertionError e) {
                    report(String.valueOf(e.getMessage()));
                    rescue();
                }
            }
        } finally {
            log("to replay: bin/trial owner-faults --managers "
                    + cluster.managers().size() + " --actions " + String.join(",", played));
        }
    }

    private void play(List<OwnerAction> round) {
        if (round.stream().anyMatch(OwnerAction::isOnData) && owner.isUnpinned()) {
            LedgerOwner.insist(owner::deployNewVersion);
            checks.awaitRecovery();
        }
        List<Steps> all = steps.prepare(round);
        all.forEach(each -> each.begin().run());
        if (operations.hasStarted()) {
            // An operation may rightly wait for a node that is off or drained.
            owner.switchOn(cluster.lab().hosts());
            owner.activateAll();
            operations.awaitEnd(round.stream().allMatch(OwnerAction::isOnData), this::report);
        }
        List<Supplier<Shell.Result>> refused = all.stream()
                .flatMap(each -> each.finish().stream())
                .filter(command -> command.get().status() != 0)
                .toList();
        // After a refusal the owner knows that the application may be down.
        if (refused.isEmpty()) {
            checks.awaitAnswerOrFinding();
        }
        owner.switchOn(cluster.lab().hosts());
        refused.forEach(LedgerOwner::insist);
        all.reversed().forEach(each -> each.undo().run());
        checks.awaitRecovery();
    }

    /** Replaces all tasks, so that the next round starts with an application that answers. */
    private void rescue() {
        owner.switchOn(cluster.lab().hosts());
        owner.activateAll();
        operations.awaitEnd(false, this::report);
        operations.startDatabase();
        owner.useVolume(owner.volume());
        LedgerOwner.insist(owner::deployWithSkep);
        checks.awaitRecovery();
    }

    private void report(String violation) {
        log("VIOLATION: " + violation.stripTrailing());
        violations.add("managers: " + cluster.managers().size() + ", "
                + (played.isEmpty() ? "before the first round" : "round " + played.size() + ", " + played.getLast())
                + ": " + firstLine(violation));
    }

    private static String firstLine(@Nullable String text) {
        return String.valueOf(text).lines().findFirst().orElse("");
    }
}
