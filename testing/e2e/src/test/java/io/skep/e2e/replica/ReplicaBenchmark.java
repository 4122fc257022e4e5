package io.skep.e2e.replica;

import io.skep.e2e.lab.Await;
import io.skep.e2e.replica.ReplicaCluster.Pair;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.IntStream;

/**
 * Measures PostgreSQL on a replicated volume beside a pinned one, on the same guest. {@code bin/measure replicas} runs
 * it.
 */
final class ReplicaBenchmark {
    private static final String VOLUME = Database.POSTGRES.fullName();
    private static final int ROUNDS = 3;
    private static final int VOLUMES = 20;

    /** The replicas are created one at a time, in any order. */
    private static final Duration ALL_CONVERTED = Duration.ofMinutes(30);

    private final ReplicaCluster cluster;

    private ReplicaBenchmark(ReplicaCluster cluster) {
        this.cluster = cluster;
    }

    public static void main(String[] arguments) {
        try (ReplicaCluster cluster = new ReplicaCluster("rb", List.of(Database.POSTGRES))) {
            cluster.form();
            ReplicaBenchmark benchmark = new ReplicaBenchmark(cluster);
            Predicate<String> wanted =
                    part -> arguments.length == 0 || List.of(arguments).contains(part);
            if (wanted.test("new")) {
                benchmark.measureNewVolumes();
            }
            cluster.omitSizeLabel(Database.POSTGRES);
            cluster.deploy(1, "replicated", "1", "").expect();
            if (wanted.test("rates")) {
                benchmark.compareRates();
            }
            if (wanted.test("gaps")) {
                benchmark.measureGaps();
            }
            if (wanted.test("memory")) {
                benchmark.measureMemory();
            }
        }
    }

    private void measureNewVolumes() {
        for (int round = 0; round < ROUNDS; round++) {
            String name = "new" + round;
            List<Long> before =
                    ReplicaCluster.GUESTS.stream().map(this::usedMebibytes).toList();
            long start = System.nanoTime();
            cluster.docker(
                            1,
                            "service create -d --no-resolve-image --stop-signal KILL --name " + name + " --mount src="
                                    + name
                                    + ",dst=/data,volume-label=io.skep.volume=replicated ledger:1 /busybox sleep 9999")
                    .expect();
            Pair pair = cluster.awaitSync(name);
            System.out.printf(
                    "new volume: in sync after %.1f s; %d MiB on the primary, %d MiB on the standby%n",
                    (System.nanoTime() - start) / 1e9,
                    usedMebibytes(pair.primary()) - before.get(pair.primary() - 1),
                    usedMebibytes(pair.standby()) - before.get(pair.standby() - 1));
        }
    }

    private long usedMebibytes(int guest) {
        return Long.parseLong(cluster.lab
                .shell(guest, "sync; df -m --output=used /var/lib | tail -n 1")
                .expect());
    }

    private void compareRates() {
        int guest = cluster.awaitSync(VOLUME).primary();
        cluster.docker(
                        guest,
                        "service create -q --no-resolve-image --name pinned --user 999 -e VERSION=1 --constraint node.hostname=="
                                + cluster.lab.name(guest)
                                + " --mount src=pinned,dst=/data,volume-label=io.skep.volume=pinned"
                                + " --mount type=bind,ro,dst=/usr,src=" + ReplicaCluster.PROGRAMS + "/usr"
                                + " --mount type=bind,ro,dst=/lab,src=" + ReplicaCluster.DATA
                                + " ledger:1 /lab/database serve postgres")
                .expect();
        for (String service : List.of("pinned", VOLUME)) {
            Await.untilSucceeds(() -> cluster.docker(guest, pgbench(guest, service, "-i")));
        }
        for (String mode : List.of("--skip-some-updates", "--select-only")) {
            List<Double> pinned = new ArrayList<>();
            List<Double> replicated = new ArrayList<>();
            for (int round = 0; round < ROUNDS; round++) {
                pinned.add(rate(guest, "pinned", mode));
                replicated.add(rate(guest, VOLUME, mode));
            }
            System.out.printf(
                    "pgbench %s, per second: pinned %s, replicated %s, ratio of the medians %.2f%n",
                    mode, pinned, replicated, median(replicated) / median(pinned));
        }
        cluster.docker(guest, "service rm pinned").expect();
    }

    private String pgbench(int guest, String service, String options) {
        String container = cluster.docker(guest, "ps -q -f label=com.docker.swarm.service.name=" + service)
                .expect();
        return "exec " + container + " /usr/local/postgres/pgbench -h /tmp " + options + " postgres";
    }

    private double rate(int guest, String service, String mode) {
        String report = cluster.docker(guest, pgbench(guest, service, "-n -T 6 " + mode))
                .expect();
        return Double.parseDouble(report.replaceAll("(?s).*tps = ([0-9]+).*", "$1"));
    }

    private void measureGaps() {
        try (RowWriter writer = new RowWriter(cluster.lab, Database.POSTGRES)) {
            for (String role : List.of("primary", "standby", "primary", "standby")) {
                Pair pair = cluster.awaitSync(VOLUME);
                int guest = role.equals("primary") ? pair.primary() : pair.standby();
                var _ = writer.awaitWrites();
                var _ = writer.takeLongestGap();
                cluster.lab.control("poweroff", guest);
                writer.verify();
                System.out.printf(
                        "power cut of the %s: no commit for %.1f s%n",
                        role, writer.takeLongestGap().toMillis() / 1e3);
                cluster.lab.control("poweron", guest);
            }
        }
    }

    /** The volumes of one service share their standby. */
    private void measureMemory() {
        var _ = cluster.awaitSync(VOLUME);
        List<String> names = IntStream.range(0, VOLUMES).mapToObj(i -> "v" + i).toList();
        StringBuilder command =
                new StringBuilder("service create -q --no-resolve-image --name many --stop-signal KILL");
        names.forEach(
                name -> command.append(" --mount src=%1$s,dst=/%1$s,volume-label=io.skep.volume=pinned".formatted(name))
                        .append(",volume-label=io.skep.volume.size=128M"));
        cluster.docker(1, command + " ledger:1 /busybox sleep 9999").expect();
        List<Long> before =
                ReplicaCluster.GUESTS.stream().map(this::availableKibibytes).toList();
        cluster.skep(1, "volume replicate --detach " + String.join(" ", names)).expect();
        for (String name : names) {
            var _ = Await.untilMatches(
                    name + " is in sync", ALL_CONVERTED, () -> cluster.pair(1, name), Pair::isInSync);
        }
        Pair pair = cluster.awaitSync(names.getFirst());
        for (int guest : List.of(pair.primary(), pair.standby())) {
            System.out.printf(
                    "memory per volume with %d volumes, on the %s: %.1f MiB%n",
                    VOLUMES,
                    guest == pair.primary() ? "primary" : "standby",
                    (before.get(guest - 1) - availableKibibytes(guest)) / 1024.0 / VOLUMES);
        }
    }

    private long availableKibibytes(int guest) {
        return Long.parseLong(cluster.lab
                .shell(guest, "sync; echo 3 >/proc/sys/vm/drop_caches; awk '/MemAvailable/ { print $2 }' /proc/meminfo")
                .expect());
    }

    private static double median(List<Double> values) {
        return values.stream().sorted().toList().get(values.size() / 2);
    }
}
