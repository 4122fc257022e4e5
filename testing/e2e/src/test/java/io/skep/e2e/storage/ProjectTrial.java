package io.skep.e2e.storage;

import static io.skep.e2e.storage.DataCampaign.log;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.storage.ProjectRound.Answer;
import io.skep.e2e.storage.ProjectRound.Backup;
import io.skep.e2e.storage.ProjectRound.Fault;
import io.skep.e2e.storage.ProjectRound.Repository;
import io.skep.e2e.storage.ProjectRound.Sequel;
import io.skep.e2e.storage.ProjectRound.Victim;
import io.skep.e2e.storage.RowClient.Row;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Plays one round of {@link ProjectCampaign}, and fails with the first broken promise. */
final class ProjectTrial implements AutoCloseable {
    /** Twice as long as a lease, after which a fenced app would be paused. */
    private static final Duration OBSERVATION = Duration.ofSeconds(25);

    private static final Duration SILENCE_MAX = Duration.ofSeconds(8);
    private static final String UP = "cd ledger; compose up -d";

    private final ProjectPair pair;
    private final ProjectMachines machines;
    private final ProjectRound round;
    private final LabHost home;
    private final LabHost standby;
    private final LabHost victim;
    private final LabHost other;
    private final RowClient client;
    private final ScheduledExecutorService cron = Executors.newSingleThreadScheduledExecutor();

    /** No row that was acknowledged before this may be lost. */
    private Instant safeUntil = Instant.MAX;

    ProjectTrial(ProjectPair pair, ProjectRound round) {
        this.pair = pair;
        this.machines = pair.machines;
        this.round = round;
        this.home = pair.home();
        this.standby = pair.standby();
        this.victim = round.victim() == Victim.HOME ? home : standby;
        this.other = victim == home ? standby : home;
        this.client = new RowClient(Long.toString(round.seed()), List.of(home, standby));
    }

    static void require(boolean condition, String violation) {
        if (!condition) {
            throw new AssertionError(violation);
        }
    }

    void run() throws InterruptedException {
        LabHost manager = pair.manager();
        client.awaitRow(home, LabSwarm.SOON);
        if (round.backup() == Backup.OLDER) {
            pair.backUp(round);
        }
        // The takeover must have every row from before this.
        Instant copied = Instant.now();
        Await.untilSucceeds(() -> pair.copyNow(manager));
        client.awaitRow(home, LabSwarm.SOON);
        if (round.backup() != Backup.OLDER) {
            Instant backedUp = Instant.now();
            pair.backUp(round);
            copied = round.backup() == Backup.NEWER && round.repository() == Repository.BOTH_REACH ? backedUp : copied;
        }
        inject(manager);
        if (round.answer() == Answer.TAKEOVER) {
            takeOver(copied);
            repair(standby);
            goHome();
        } else {
            if (victim != home || (round.fault() == Fault.CUT && !pair.hasWitness())) {
                requireSteady(home);
            }
            repair(home);
            require(client.rows(standby, Instant.MIN).isEmpty(), "the standby has answered without a takeover");
        }
        client.awaitRow(home, LabSwarm.SOON);
        judgeRows(home);
        Await.untilSucceeds(() -> pair.copyNow(pair.manager()));
    }

    private void inject(LabHost manager) throws InterruptedException {
        String image = "ledger:" + round.seed();
        if (round.moment() == ProjectRound.Moment.UP) {
            machines.sh(
                    home,
                    "cd ledger; docker build --quiet --tag %1$s - <<<$'FROM ledger:0\\nENV VERSION=%1$s'; sed -i 's/ledger:[0-9]*/%1$s/' compose.yaml; sync -f ."
                            .formatted(image));
        }
        CompletableFuture<Void> underWay = CompletableFuture.runAsync(() -> {
            var _ = switch (round.moment()) {
                case IDLE -> null;
                case PASS ->
                    manager.exec(
                            "timeout",
                            "10",
                            System.getProperty("skep.home") + "/bin/skep",
                            "-H",
                            manager.socket(),
                            "volume",
                            "replicate",
                            "ledger_data",
                            "--now");
                case UP -> machines.attempt(home, UP);
                case DOWN -> machines.attempt(home, "cd ledger; compose down");
            };
        });
        // The moment of the fault, not a wait for an event.
        Thread.sleep(new Random(round.seed() * 31).nextInt(4000));
        if (round.fault() == Fault.POWER) {
            machines.powerOff(victim);
        } else {
            client.setCutOff(victim, true);
            victim.disconnect();
        }
        log("  " + victim.name() + " is lost");
        underWay.join();
        var _ = cron.scheduleWithFixedDelay(() -> machines.attempt(home, UP), 0, 5, TimeUnit.SECONDS);
    }

    private void takeOver(Instant copied) {
        Instant start = Instant.now();
        if (pair.hasWitness()) {
            safeUntil = copied;
            Await.untilMatches(
                    "the failover",
                    ProjectPair.SETTLING,
                    () -> pair.manager().skep("volume", "ls").out(),
                    out -> out.lines()
                            .anyMatch(line -> line.matches("ledger_data +(\\S+ +)?" + standby.name() + " .*")));
        } else {
            String recover = "skep recover --yes --node-is-off"
                    + (round.form() == ProjectRound.Form.HOME_MANAGES ? " --password-file ../password" : "");
            // A manager needs some seconds to notice a loss, and says so.
            String out = Await.untilMatches(
                            "the loss is noticed",
                            LabSwarm.SOON,
                            () -> machines.attempt(standby, recover),
                            result -> !result.out().contains("try again"))
                    .expect();
            Matcher stated =
                    Pattern.compile("ledger_data .* the writes since (\\S+)").matcher(out);
            require(stated.find(), "the plan states no loss:\n" + out);
            Matcher fallback = Pattern.compile("ledger returns from .*, without the writes since (\\S+Z)")
                    .matcher(out);
            safeUntil = Instant.parse((fallback.find() ? fallback : stated).group(1));
            require(
                    !safeUntil.plusSeconds(1).isBefore(copied),
                    "the plan has an older copy than the one of " + copied + ":\n" + out);
        }
        if (round.moment() == ProjectRound.Moment.DOWN) {
            Await.untilSucceeds(() -> machines.attempt(standby, UP));
        }
        client.awaitRow(standby, LabSwarm.SOON);
        log("  the standby answers after "
                + Duration.between(start, Instant.now()).toSeconds() + " s");
        judgeRows(standby);
        Await.untilSucceeds(() -> machines.attempt(standby, UP));
    }

    /** Brings both machines back. The project answers on its owner whenever that one is on. */
    private void repair(LabHost owner) {
        boolean isRecorded = owner != home && round.repository() == Repository.BOTH_REACH;
        if (isRecorded) {
            machines.sh(standby, "skep backup run");
        }
        if (round.sequel() != Sequel.STAYS) {
            machines.powerOff(other);
        }
        if (round.sequel() == Sequel.REBOOTS) {
            boot(other, owner);
        }
        Instant returned = Instant.now();
        if (round.fault() == Fault.POWER) {
            boot(victim, owner);
        } else {
            victim.reconnect();
            client.setCutOff(victim, false);
        }
        if (round.sequel() == Sequel.RETURNS_LAST) {
            if (isRecorded && round.fault() == Fault.POWER) {
                Await.untilPrints(
                        () -> machines.attempt(home, "skep status || true"), "has made newer backups of ledger");
            } else if (victim == home) {
                // Nobody can tell it of a takeover, so it runs the project as Docker would.
                client.awaitRow(home, ProjectPair.SETTLING);
            }
            boot(other, owner);
        }
        pair.awaitWhole();
        if (owner != home && round.fault() == Fault.POWER && (isRecorded || round.sequel() != Sequel.RETURNS_LAST)) {
            require(client.rows(home, returned).isEmpty(), "the old home has answered after its boot");
        }
        if (pair.hasWitness() && owner != home) {
            require(
                    client.rows(
                                    home,
                                    client.rows(standby, Instant.MIN).getFirst().sent())
                            .isEmpty(),
                    "both machines have answered");
        }
    }

    private void boot(LabHost host, LabHost owner) {
        machines.powerOn(host);
        if (host == owner) {
            Instant start = Instant.now();
            client.awaitRow(host, ProjectPair.SETTLING);
            log("  " + host.name() + " answers "
                    + Duration.between(start, Instant.now()).toSeconds() + " s after its boot");
        }
    }

    private void requireSteady(LabHost host) {
        client.awaitRow(host, LabSwarm.SOON);
        for (Instant end = Instant.now().plus(OBSERVATION); Instant.now().isBefore(end); ) {
            client.awaitRow(host, SILENCE_MAX);
        }
    }

    private void goHome() {
        Await.untilPrintsOnly(() -> home.docker("ps", "--all", "--quiet"), "");
        Instant yielded = Instant.now();
        // A container that the cron job has just created is removed under an attempt, which then has another error.
        Await.untilContains(
                () -> {
                    Shell.Result refusal = machines.attempt(home, UP);
                    require(refusal.status() != 0, "the old home lets Compose run:\n" + refusal.out());
                    return refusal.out();
                },
                "is on node " + standby.name());
        client.awaitRow(standby, LabSwarm.SOON);
        List<Row> lost = judgeRows(standby);
        if (!lost.isEmpty()) {
            Await.untilPrints(() -> pair.manager().skep("status", "--all"), "newer than the copy that took over");
        }
        require(client.rows(home, yielded).isEmpty(), "the old home has answered after it has yielded");

        String out = machines.sh(pair.manager(), "skep app failback ledger");
        require(lost.isEmpty() || out.contains("path-rows"), "the newer files are not named:\n" + out);
        for (String file : List.of("volume-rows", "path-rows")) {
            Set<String> kept = ids(machines.sh(
                    home,
                    "find " + home.directory().resolve("data") + " -xdev -name " + file
                            + " -exec cat {} + 2>/dev/null || true"));
            require(
                    lost.stream().allMatch(row -> kept.contains(row.id())),
                    "the old home has not kept its " + file + ": " + lost);
        }
        log("  " + lost.size() + " rows of the losing side are kept");
    }

    /** Returns the acknowledged rows that the project lacks, and fails unless the takeover explains that. */
    private List<Row> judgeRows(LabHost host) {
        List<Row> acknowledged = client.rows();
        String text = Await.untilMatches(
                        "the rows can be read",
                        LabSwarm.SOON,
                        () -> host.docker(
                                "exec",
                                "ledger-web-1",
                                "sh",
                                "-ec",
                                "cat /files/path-rows; echo =; cat /data/volume-rows"),
                        result -> result.status() == 0)
                .out();
        Set<String> inPath = ids(text.substring(0, text.indexOf('=')));
        Set<String> inVolume = ids(text.substring(text.indexOf('=')));
        require(inVolume.containsAll(inPath), "the host path is from a later moment than the volume");
        List<Row> lost =
                acknowledged.stream().filter(row -> !inPath.contains(row.id())).toList();
        for (Row row : lost) {
            require(
                    row.host() == home && row.acknowledged().isAfter(safeUntil),
                    row + " is lost; only rows after " + safeUntil + " may be");
        }
        return lost;
    }

    private static Set<String> ids(String text) {
        return Pattern.compile("<([0-9-]+)>")
                .matcher(text)
                .results()
                .map(match -> match.group(1))
                .collect(Collectors.toSet());
    }

    @Override
    public void close() {
        cron.close();
        client.close();
    }
}
