package io.skep.e2e.storage;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.storage.DataFaults.Fault;
import io.skep.e2e.storage.DataFaults.Kind;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.NavigableSet;
import java.util.Random;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/**
 * Runs PostgreSQL and a web service through random pairs of faults, first with three managers and then with one. Every
 * acknowledged row must survive unless a volume was restored, and {@code skep status} must name a cause whenever the
 * service has not answered for 30 s. {@code bin/trial data-faults} runs it.
 */
final class DataCampaign {
    private static final Duration OUTAGE_MAX = Duration.ofSeconds(30);
    private static final Duration RECOVERY_TIMEOUT = Duration.ofMinutes(4);
    private static final Duration WRITE_INTERVAL = Duration.ofMillis(500);
    private static final int FAULT_SECONDS_MIN = 15;
    private static final int FAULT_SECONDS_MAX = 55;

    private final LedgerCluster cluster;
    private final LedgerClient client;
    private final Random random;
    private final DataFaults faults;
    private final List<String> findings = new CopyOnWriteArrayList<>();
    private String lastCause = "";

    private DataCampaign(LedgerCluster cluster, LedgerClient client, Random random) {
        this.cluster = cluster;
        this.client = client;
        this.random = random;
        this.faults = new DataFaults(cluster, client, random, DataCampaign::log);
    }

    /** Usage: {@code DataCampaign SECONDS SEED DIRECTORY [MANAGERS]}. Exits with 1 if there is a finding. */
    public static void main(String[] arguments) throws IOException, InterruptedException {
        List<Integer> phases = arguments.length > 3 ? List.of(Integer.valueOf(arguments[3])) : List.of(3, 1);
        Duration each = Duration.ofSeconds(Long.parseLong(arguments[0])).dividedBy(phases.size());
        long seed = Long.parseLong(arguments[1]);
        List<String> findings = new ArrayList<>();
        for (int managers : phases) {
            log("seed " + seed + ", managers: " + managers);
            Path directory = Files.createDirectories(Path.of(arguments[2], "managers-" + managers));
            try (Lab lab = new Lab("dataf")) {
                LedgerCluster cluster = LedgerCluster.form(lab, managers);
                cluster.deployWithBackups();
                List<LedgerEntrance> ports =
                        lab.hosts().stream().map(LedgerEntrance::publishedPort).toList();
                try (LedgerClient client = new LedgerClient(ports, WRITE_INTERVAL)) {
                    findings.addAll(new DataCampaign(cluster, client, new Random(seed * 4 + managers)).run(each));
                }
                cluster.saveLogs(directory);
            }
        }
        log(findings.size() + " findings; the logs are in " + arguments[2]);
        System.exit(findings.isEmpty() ? 0 : 1);
    }

    private List<String> run(Duration duration) throws InterruptedException {
        client.start();
        long end = System.nanoTime() + duration.toNanos();
        try (ScheduledExecutorService monitor = Executors.newSingleThreadScheduledExecutor()) {
            var _ = monitor.scheduleWithFixedDelay(this::checkOutage, 0, 3, TimeUnit.SECONDS);
            for (int round = 1; System.nanoTime() < end; round++) {
                round(round);
            }
        } catch (AssertionError e) {
            report(String.valueOf(e.getMessage()));
        }
        return findings;
    }

    private void round(int number) throws InterruptedException {
        List<Kind> kinds = new ArrayList<>(List.of(Kind.values()));
        if (cluster.managers().size() > 1) {
            kinds.remove(Kind.STATE_RESTORE);
        }
        Collections.shuffle(kinds, random);
        List<Fault> pair = new ArrayList<>();
        for (Kind kind : kinds.subList(0, 2).stream().sorted().toList()) {
            LabHost any = cluster.lab().host(1 + random.nextInt(3));
            LabHost host = random.nextBoolean() ? cluster.databaseHost().orElse(any) : any;
            log("round " + number + ": " + kind + " on " + host.name());
            pair.add(faults.prepare(kind, host));
        }
        pair.forEach(fault -> fault.inject().run());
        // The length of the fault, not a wait for an event.
        Thread.sleep(Duration.ofSeconds(random.nextInt(FAULT_SECONDS_MIN, FAULT_SECONDS_MAX)));
        log("  repairing");
        pair.forEach(fault -> fault.repair().run());
        awaitRecovery();
        NavigableSet<Long> missing =
                client.missing().orElseThrow(() -> new AssertionError("the rows cannot be read after the recovery"));
        if (!missing.isEmpty()) {
            throw new AssertionError(
                    missing.size() + " acknowledged rows are lost, from " + missing.first() + " to " + missing.last());
        }
        log("  recovered with " + client.acknowledged().size() + " rows");
    }

    private void awaitRecovery() {
        LabHost manager = cluster.managers().getFirst();
        Await.until(
                "the cluster is healthy and the service answers",
                RECOVERY_TIMEOUT,
                () -> {
                    faults.startDaemons();
                    return isRecovered(manager.skep("status"))
                            && client.silence().toSeconds() < 1;
                },
                () -> "silent for " + client.silence().toSeconds() + " s\n"
                        + manager.skep("status", "--all").out()
                        + manager.docker("stack", "ps", "--no-trunc", "ledger").out());
    }

    private static boolean isRecovered(Shell.Result status) {
        List<String> problems = LedgerCluster.findings(status);
        return status.status() == 0
                || (!problems.isEmpty() && problems.stream().allMatch(LedgerCluster::isAboutPastFailures));
    }

    private void checkOutage() {
        for (LabHost manager : cluster.managers()) {
            if (client.silence().compareTo(OUTAGE_MAX) < 0) {
                return;
            }
            Shell.Result status;
            try {
                status = manager.skep("status", "--all");
            } catch (AssertionError timeout) {
                report("skep status on " + manager.name() + " hangs during an outage");
                continue;
            }
            // The service may have come back just before the status was taken.
            if (status.status() == 0
                    && LedgerCluster.plannedStops(status).isEmpty()
                    && !answersWithin(Duration.ofSeconds(5))) {
                report("no answer for " + client.silence().toSeconds() + " s, but skep status on " + manager.name()
                        + " says:\n" + status.out());
                return;
            }
            String cause = (status.out() + status.err()).replaceAll("\\d+", "N");
            if (manager.equals(cluster.managers().getFirst()) && !cause.equals(lastCause)) {
                lastCause = cause;
                log("  outage; skep status says:\n"
                        + (status.out() + status.err()).indent(8).stripTrailing());
            }
        }
    }

    private boolean answersWithin(Duration timeout) {
        try {
            Await.until("an answer", timeout, () -> client.silence().compareTo(OUTAGE_MAX) < 0, () -> "");
            return true;
        } catch (AssertionError e) {
            return false;
        }
    }

    private void report(String finding) {
        findings.add(finding);
        log("FOUND: " + finding);
    }

    static void log(String line) {
        System.out.println(Instant.now().toString().substring(11, 19) + " " + line);
    }
}
