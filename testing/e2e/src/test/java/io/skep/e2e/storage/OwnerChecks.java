package io.skep.e2e.storage;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Shell;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * Compares what the client of {@link OwnerCampaign} sees with what {@code skep status} says.
 *
 * <ul>
 *   <li>When an entrance has been silent for a minute, a finding names the application, that host or the quorum.
 *   <li>The application serves every row that it acknowledged, unless a command announced other data.
 *   <li>A minute after all entrances answer again, no finding is left.
 * </ul>
 */
final class OwnerChecks {
    static final Duration WRITE_INTERVAL = Duration.ofSeconds(2);

    private static final Duration REPORTED_WITHIN = Duration.ofMinutes(1);
    private static final Duration RECOVERY_TIMEOUT = Duration.ofMinutes(3);

    /** Longer than a task takes to restart, whose finding says nothing about the outage that may follow. */
    private static final Duration FINDING_LASTS = Duration.ofSeconds(15);

    private static final Duration SILENT_AFTER = WRITE_INTERVAL.multipliedBy(2);

    private final LedgerOwner owner;
    private final LedgerClient client;
    private final Consumer<String> log;
    private final Consumer<String> violations;

    /** Findings that have outlived their outage. They are reported once, and explain no later outage. */
    private final Set<String> stale = new HashSet<>();

    private List<String> lastFindings = List.of();
    private Optional<Set<Long>> keptRows = Optional.empty();
    private long watchedSinceNanos;
    private long troubleNanos;
    private long unexplainedNanos;
    private boolean outageUnreported;
    private boolean rowsMissed;

    OwnerChecks(LedgerOwner owner, LedgerClient client, Consumer<String> log, Consumer<String> violations) {
        this.owner = owner;
        this.client = client;
        this.log = log;
        this.violations = violations;
    }

    /**
     * One look at the cluster.
     *
     * @param up whether the stack has settled, and all entrances have answered since the last command
     * @param explained whether there is an outage, and it has had a finding for a while at each silent entrance
     */
    private record Observation(Shell.Result status, List<String> findings, boolean up, boolean explained) {}

    /** Accepts missing rows for the rest of this round, because a command said so. These must be back at its end. */
    void expectOtherData(Set<Long> kept) {
        Set<Long> both = new HashSet<>(kept);
        keptRows.ifPresent(both::retainAll);
        keptRows = Optional.of(both);
    }

    /** Returns once the application answers, or its outage has a finding, or a minute has passed without either. */
    void awaitAnswerOrFinding() {
        startWatching();
        watch(seen -> seen.up()
                || seen.explained()
                || outageUnreported
                || (watched().compareTo(REPORTED_WITHIN) > 0
                        && silentEntrances().isEmpty()));
    }

    /**
     * Ends a round: waits until the application answers and the findings are gone, and checks the rows.
     *
     * @throws AssertionError if the application does not recover
     */
    void awaitRecovery() {
        startWatching();
        Observation last = watch(seen ->
                seen.up() && (seen.findings().isEmpty() || since(troubleNanos).compareTo(REPORTED_WITHIN) > 0));
        if (!last.findings().isEmpty()) {
            violations.accept("a minute after the recovery, skep status still says:\n" + text(last.status()));
            last.findings().forEach(finding -> stale.add(withoutNumbers(finding)));
        }
        keptRows.ifPresent(client::giveUpAllBut);
        keptRows = Optional.empty();
        NavigableSet<Long> missing =
                client.missing().orElseThrow(() -> new AssertionError("the rows cannot be read after the recovery"));
        if (!missing.isEmpty()) {
            violations.accept("after the recovery, " + describe(missing));
            Set<Long> left = new HashSet<>(client.acknowledged());
            left.removeAll(missing);
            client.giveUpAllBut(left);
        }
        outageUnreported = false;
        rowsMissed = false;
        log.accept("  recovered with " + client.acknowledged().size() + " rows");
    }

    /** Returns the entrances that do not answer although their hosts are on. */
    List<LedgerEntrance> silentEntrances() {
        return entrances().stream()
                .filter(entrance -> client.silence(entrance).compareTo(SILENT_AFTER) > 0)
                .toList();
    }

    private List<LedgerEntrance> entrances() {
        return client.entrances().stream()
                .filter(entrance -> owner.isOn(entrance.host()))
                .toList();
    }

    /** An outage counts from the owner's last command, so that a downtime on request needs no finding. */
    private void startWatching() {
        watchedSinceNanos = System.nanoTime();
        troubleNanos = watchedSinceNanos;
        unexplainedNanos = watchedSinceNanos;
    }

    private Duration watched() {
        return since(watchedSinceNanos);
    }

    private Observation watch(Predicate<Observation> done) {
        try {
            return Await.untilMatches("the end of the outage", RECOVERY_TIMEOUT, this::observe, done);
        } catch (AssertionError e) {
            throw new AssertionError(
                    "no recovery within " + RECOVERY_TIMEOUT.toMinutes() + " minutes; silent: " + silentEntrances()
                            + "\n" + text(owner.manager().skep("status", "--all"))
                            + text(owner.manager().docker("stack", "ps", "--no-trunc", LedgerOwner.STACK)),
                    e);
        }
    }

    private Observation observe() {
        Optional<NavigableSet<Long>> missing = missingRows();
        boolean overdue = watched().compareTo(REPORTED_WITHIN) > 0;
        Shell.Result status = owner.manager().skep("status", "--all");
        List<String> findings = currentFindings(status);
        if (findings.stream().anyMatch(finding -> finding.contains("without the data that"))
                && owner.acceptFailover()) {
            keptRows = keptRows.or(() -> Optional.of(Set.of()));
        }
        if (missing.isPresent() && keptRows.isEmpty() && !rowsMissed) {
            rowsMissed = true;
            violations.accept("no command announced it, but " + describe(missing.get()));
        }
        if (!findings.equals(lastFindings)) {
            lastFindings = findings;
            log.accept("  after " + watched().toSeconds() + " s, the findings are " + findings);
        }
        List<LedgerEntrance> silent = silentEntrances();
        List<LedgerEntrance> unexplained = silent.stream()
                .filter(entrance -> findings.stream().noneMatch(finding -> explains(finding, entrance)))
                .toList();
        List<LedgerEntrance> unreported = unexplained.stream()
                .filter(entrance -> overdue && client.silence(entrance).compareTo(REPORTED_WITHIN) > 0)
                .toList();
        // The application may have come back just before the status was taken.
        if (!outageUnreported && !unreported.isEmpty() && !client.createTable(unreported.getFirst())) {
            outageUnreported = true;
            violations.accept("no answer for a minute from " + unreported + ", but skep status says:\n" + text(status));
        }
        boolean up = silent.isEmpty()
                && entrances().stream().allMatch(each -> client.silence(each).compareTo(watched()) < 0)
                && owner.isSettled();
        if (!up) {
            troubleNanos = System.nanoTime();
        }
        if (silent.isEmpty() || !unexplained.isEmpty()) {
            unexplainedNanos = System.nanoTime();
        }
        return new Observation(status, findings, up, since(unexplainedNanos).compareTo(FINDING_LASTS) > 0);
    }

    private List<String> currentFindings(Shell.Result status) {
        List<String> all = new ArrayList<>(LedgerCluster.findings(status));
        all.addAll(LedgerCluster.plannedStops(status));
        stale.retainAll(all.stream().map(OwnerChecks::withoutNumbers).toList());
        if (status.status() != 0 && all.isEmpty()) {
            return List.of("no status: " + text(status).strip());
        }
        return all.stream()
                .filter(finding -> !LedgerCluster.isAboutPastFailures(finding))
                // As in Docker, an update stays paused after one of its tasks was killed. That reports no outage.
                .filter(finding -> !finding.contains("update paused"))
                .filter(finding -> !stale.contains(withoutNumbers(finding)))
                .toList();
    }

    private static boolean explains(String finding, LedgerEntrance entrance) {
        return finding.contains(LedgerOwner.STACK)
                || finding.contains("node " + entrance.host().name())
                || finding.contains("no quorum");
    }

    /** Like most applications, this one creates its table in an empty database, and then serves what it has. */
    private Optional<NavigableSet<Long>> missingRows() {
        return entrances().stream()
                .min(Comparator.comparing(client::silence))
                .filter(client::createTable)
                .flatMap(client::missing)
                .filter(missing -> !missing.isEmpty());
    }

    private static String describe(NavigableSet<Long> missing) {
        return missing.size() + " acknowledged rows are missing, from " + missing.first() + " to " + missing.last();
    }

    private static String text(Shell.Result result) {
        return (result.out() + result.err()).indent(15);
    }

    private static String withoutNumbers(String finding) {
        return finding.replaceAll("\\d+", "N");
    }

    private static Duration since(long nanos) {
        return Duration.ofNanos(System.nanoTime() - nanos);
    }
}
