package io.skep.e2e.replica;

import static io.skep.e2e.replica.GuestCampaign.log;

import io.skep.e2e.lab.Await;
import io.skep.e2e.replica.ReplicaCluster.Pair;
import io.skep.e2e.replica.ReplicaFaults.Fault;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Runs PostgreSQL, MariaDB and SQLite on replicated volumes through faults. No acknowledged row may be lost, and a
 * single fault may stop the writes only briefly. {@code bin/trial replica-faults} runs it.
 */
final class ReplicaCampaign implements GuestCampaign.Player<ReplicaCampaign.Round> {
    private static final int FAULT_SECONDS_MIN = 10;
    private static final int FAULT_SECONDS_MAX = 25;
    private static final int ROUNDS_PER_ACTIVITY = 5;

    /** What the volume is doing when the fault happens. */
    enum Activity {
        IDLE,
        RESYNC,
        CONVERSION,
        UPDATE,
        BAD_UPDATE
    }

    record Round(Activity activity, Fault fault) {
        static Round parse(String text) {
            String[] parts = text.toUpperCase(Locale.ROOT).replace('-', '_').split(":", 2);
            return new Round(
                    parts.length == 1 ? Activity.IDLE : Activity.valueOf(parts[0]),
                    Fault.valueOf(parts[parts.length - 1]));
        }

        @Override
        public String toString() {
            return ((activity == Activity.IDLE ? "" : activity + ":") + fault)
                    .toLowerCase(Locale.ROOT)
                    .replace('_', '-');
        }
    }

    private final ReplicaCluster cluster;
    private final ReplicaFaults faults;
    private final List<RowWriter> writers;
    private final Random random;
    private String version = "0";

    private ReplicaCampaign(ReplicaCluster cluster, Random random) {
        this.cluster = cluster;
        this.faults = new ReplicaFaults(cluster);
        this.random = random;
        this.writers = cluster.databases.stream()
                .map(database -> new RowWriter(cluster.lab, database))
                .toList();
    }

    /** Usage: {@code ReplicaCampaign SECONDS SEED DIRECTORY [ROUND...]}. Exits with 1 after a violation. */
    public static void main(String[] arguments) throws IOException, InterruptedException {
        Random random = new Random(Long.parseLong(arguments[1]));
        List<Round> rounds = new ArrayList<>(
                arguments.length > 3
                        ? Stream.of(arguments).skip(3).map(Round::parse).toList()
                        : plan(random));
        log("seed " + arguments[1]);
        boolean passed = new GuestCampaign<>(
                        () -> new ReplicaCluster("rf" + arguments[1], List.of(Database.values())),
                        cluster -> setUp(cluster, random))
                .run(rounds.iterator(), Duration.ofSeconds(Long.parseLong(arguments[0])), Path.of(arguments[2]));
        System.exit(passed ? 0 : 1);
    }

    private static ReplicaCampaign setUp(ReplicaCluster cluster, Random random) {
        cluster.omitSizeLabel(Database.POSTGRES);
        cluster.deploy(1, "replicated", "0", "").expect();
        ReplicaCampaign campaign = new ReplicaCampaign(cluster, random);
        campaign.verify();
        return campaign;
    }

    /** Each pass has every fault alone, and a sample of them during each activity. */
    private static List<Round> plan(Random random) {
        List<Round> rounds = new ArrayList<>();
        for (int pass = 0; pass < 100; pass++) {
            List<Round> deck = new ArrayList<>();
            for (Activity activity : Activity.values()) {
                List<Fault> kinds = new ArrayList<>(List.of(Fault.values()));
                Collections.shuffle(kinds, random);
                kinds.stream()
                        .limit(activity == Activity.IDLE ? kinds.size() : ROUNDS_PER_ACTIVITY)
                        .forEach(fault -> deck.add(new Round(activity, fault)));
            }
            Collections.shuffle(deck, random);
            rounds.addAll(deck);
        }
        return rounds;
    }

    @Override
    public void play(Round round) throws InterruptedException {
        try {
            play(round, writers.get(random.nextInt(writers.size())));
            verify();
        } catch (AssertionError e) {
            cluster.databases.forEach(
                    database -> log(cluster.pair(1, database.fullName()).toString()));
            throw e;
        }
    }

    private void play(Round round, RowWriter writer) throws InterruptedException {
        String volume = writer.database.fullName();
        Pair pair = cluster.awaitSync(volume);
        log("  on " + volume + ", primary " + pair.primary() + ", standby " + pair.standby());
        switch (round.activity()) {
            case IDLE -> survive(round.fault(), pair, writer);
            case RESYNC -> {
                faults.beginResync(pair);
                disturb(round.fault(), pair, 0);
                faults.restoreResyncRate();
            }
            case CONVERSION -> {
                convert("--undo " + volume, round.fault(), pair);
                writer.verify();
                convert(volume, round.fault(), cluster.pair(1, volume));
            }
            case UPDATE, BAD_UPDATE -> update(round, pair);
        }
    }

    private void survive(Fault fault, Pair pair, RowWriter writer) throws InterruptedException {
        Runnable repair = faults.inject(fault, pair);
        endure();
        if (fault.isSurvived()) {
            writers.forEach(RowWriter::awaitWrites);
        }
        if (fault.failsOver) {
            Await.untilEquals(
                    "the standby has taken over", ReplicaCluster.SETTLED, pair.standby(), writer::awaitWrites);
        }
        repair.run();
    }

    private void disturb(Fault fault, Pair pair, int delayMillisMax) throws InterruptedException {
        // A random moment of the activity.
        Thread.sleep(random.nextInt(delayMillisMax + 1));
        Runnable repair = faults.inject(fault, pair);
        endure();
        repair.run();
    }

    /** The length of a fault, not a wait for an event. */
    private void endure() throws InterruptedException {
        Thread.sleep(Duration.ofSeconds(random.nextInt(FAULT_SECONDS_MIN, FAULT_SECONDS_MAX)));
    }

    private void convert(String arguments, Fault fault, Pair pair) throws InterruptedException {
        Await.untilSucceeds(() -> cluster.skep(1, "volume replicate --detach " + arguments));
        disturb(fault, pair, 4000);
        Await.untilSucceeds(() -> cluster.skep(1, "volume replicate " + arguments));
    }

    private void update(Round round, Pair pair) throws InterruptedException {
        boolean bad = round.activity() == Activity.BAD_UPDATE;
        String next = (bad ? "bad" : "") + random.nextInt(1_000_000);
        cluster.deploy(1, "replicated", next, "--safe --detach").expect();
        disturb(round.fault(), pair, 15_000);
        version = bad ? version : next;
        // It is rejected until the update has ended.
        Await.untilMatches(
                "the update has ended",
                ReplicaCluster.SETTLED,
                () -> cluster.deploy(1, "replicated", version, "--safe"),
                result -> result.status() == 0);
    }

    private void verify() {
        Await.untilEquals("all managers are ready", ReplicaCluster.SETTLED, 3L, cluster::readyManagers);
        for (RowWriter writer : writers) {
            writer.verify();
            var _ = cluster.awaitSync(writer.database.fullName());
        }
        cluster.requireNoSplitBrain();
        log("  whole; rows and longest gap: "
                + writers.stream()
                        .map(writer -> "%s %d, %d s"
                                .formatted(
                                        writer.database.key(),
                                        writer.rows(),
                                        writer.takeLongestGap().toSeconds()))
                        .collect(Collectors.joining("; ")));
    }

    @Override
    public void close() {
        writers.forEach(RowWriter::close);
    }
}
