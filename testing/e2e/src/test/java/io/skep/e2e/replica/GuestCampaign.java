package io.skep.e2e.replica;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Plays rounds on guests for a time. A failed round leaves its cluster in an unknown state, so the next gets a new one.
 *
 * @param boot boots the guests of a cluster
 * @param setUp prepares a formed cluster for the rounds
 */
record GuestCampaign<R>(Supplier<ReplicaCluster> boot, Function<ReplicaCluster, Player<R>> setUp) {
    /** Plays the rounds of one cluster. */
    interface Player<R> extends AutoCloseable {
        void play(R round) throws IOException, InterruptedException;

        @Override
        default void close() {}
    }

    /** Returns whether all rounds have passed. The time to form clusters does not count. */
    boolean run(Iterator<R> rounds, Duration length, Path logs) throws IOException, InterruptedException {
        List<R> failed = new ArrayList<>();
        Duration left = length;
        int played = 0;
        while (left.isPositive() && rounds.hasNext()) {
            try (ReplicaCluster cluster = boot.get()) {
                Path directory = Files.createDirectories(logs.resolve("from-round-" + (played + 1)));
                try (Player<R> player = form(cluster)) {
                    Instant end = Instant.now().plus(left);
                    boolean passed = true;
                    while (passed && left.isPositive() && rounds.hasNext()) {
                        R round = rounds.next();
                        log("round " + ++played + ": " + round);
                        passed = passes(player, round);
                        if (!passed) {
                            failed.add(round);
                        }
                        left = Duration.between(Instant.now(), end);
                    }
                } finally {
                    for (int guest : ReplicaCluster.GUESTS) {
                        Files.writeString(directory.resolve("guest" + guest + ".log"), cluster.lab.console(guest));
                    }
                }
            }
        }
        log(played + " rounds, " + failed.size() + " failed " + failed + "; the logs are in " + logs);
        return failed.isEmpty();
    }

    private Player<R> form(ReplicaCluster cluster) {
        cluster.form();
        return setUp.apply(cluster);
    }

    private boolean passes(Player<R> player, R round) throws InterruptedException {
        try {
            player.play(round);
            return true;
        } catch (AssertionError | IOException | RuntimeException e) {
            log("FOUND in " + round + ":");
            e.printStackTrace(System.out);
            return false;
        }
    }

    static void require(boolean condition, String violation) {
        if (!condition) {
            throw new AssertionError(violation);
        }
    }

    static void log(String line) {
        System.out.println(Instant.now().toString().substring(11, 19) + " " + line);
    }
}
