package io.skep.e2e.torture;

import io.skep.api.SocketApi;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Injects and heals faults in the managers of a cluster, their disks and the links between them. A seed determines the
 * faults and their timing.
 *
 * <p>Each round injects one fault, or two on different managers, holds them for a while and heals them. The leader is
 * targeted about half the time. Every few rounds, with all faults healed, every manager must serve writes and reads
 * again within {@link #RECOVERY}. A daemon that exits on its own or a cluster that stays unavailable is a failure, like
 * a wrong response.
 *
 * <p>Power loss is realistic: the host's file system, on its own disk, is shut down without flushing the journal, so
 * exactly the synced data survives. The newest Raft log file may also get a torn tail: part of the unsynced data,
 * zeros, or random bytes.
 */
final class Nemesis {
    /**
     * The time within which every manager must respond after all faults are healed. It allows for busy machines, on
     * which a JVM takes twenty seconds to start.
     */
    static final Duration RECOVERY = Duration.ofMinutes(2);

    private static final Pattern LEADER = Pattern.compile("\"Hostname\":\"([^\"]+)\"|\"Leader\":true");

    /** A kind of fault, with its relative frequency. */
    enum Fault {
        KILL(10),
        POWER_LOSS(14),
        DISK_DIES(4),
        STOP(4),
        PAUSE_SHORTLY(8),
        PAUSE_LONG(10),
        CUT_OFF(8),
        BREAK_CONNECTIONS(6),
        CUT_INCOMING(6),
        CUT_OUTGOING(6),
        CUT_ONE_LINK(6),
        FLAP(5),
        LOSE_PACKETS(6),
        SLOW_LINKS(4),
        FULL_DISK(7),
        SLOW_DISK(8);

        private final int weight;

        Fault(int weight) {
            this.weight = weight;
        }
    }

    /** An active fault and the action that heals it. */
    private record ActiveFault(Fault fault, List<LabHost> victims, Runnable heal) {}

    /** One direction of the network link between two hosts. */
    private record Link(LabHost at, LabHost from) {}

    /** Records whether, from a point in time, a majority of managers was unaffected by faults or had recovered. */
    record Health(long nanos, boolean majority) {}

    private final List<LabHost> hosts;
    private final Map<LabHost, String> addresses = new HashMap<>();
    private final Lab lab;
    private final Random random;
    private final Consumer<String> timeline;
    private final Map<Link, String> rules = new HashMap<>();
    private final List<Health> health = new ArrayList<>();

    /**
     * The managers that have an active fault or have not responded since one, each with the fault's sequence number.
     */
    private final Map<LabHost, Integer> touched = new HashMap<>();

    private int breaks;
    private long probes;

    /** The longest time from healing all faults until every manager accepted a write. */
    private long slowestRecoveryNanos;

    final Map<Fault, Integer> injected = new EnumMap<>(Fault.class);

    /**
     * Creates a nemesis for a lab whose hosts have dedicated disks.
     *
     * @param timeline receives a description of each action
     */
    Nemesis(Lab lab, long seed, Consumer<String> timeline) {
        this.lab = lab;
        this.hosts = lab.hosts();
        this.random = new Random(seed);
        this.timeline = timeline;
        for (LabHost host : hosts) {
            addresses.put(host, host.address());
        }
        health.add(new Health(System.nanoTime(), true));
    }

    List<Health> health() {
        synchronized (health) {
            return List.copyOf(health);
        }
    }

    long slowestRecoveryNanos() {
        return slowestRecoveryNanos;
    }

    /**
     * Injects and heals faults until that time, or until {@code stop} is true.
     *
     * @throws AssertionError if the cluster does not recover, or a daemon exited on its own
     */
    void run(long untilNanos, BooleanSupplier stop) {
        int rounds = 0;
        while (System.nanoTime() < untilNanos && !stop.getAsBoolean()) {
            round();
            rounds++;
            if (rounds % 8 == 0) {
                assertRecovers();
            }
            pause(random.nextInt(2500));
        }
        assertRecovers();
    }

    private void round() {
        List<ActiveFault> broken = new ArrayList<>();
        Set<LabHost> taken = new HashSet<>();
        int faults = random.nextInt(10) < 3 ? 2 : 1;
        try {
            for (int i = 0; i < faults; i++) {
                List<LabHost> victims = victims(taken);
                if (!victims.isEmpty()) {
                    taken.addAll(victims);
                    markFaulty(victims);
                    broken.add(inject(randomFault(), victims));
                }
            }
            pause(faultDurationMillis());
        } finally {
            Collections.shuffle(broken, random);
            for (ActiveFault each : broken) {
                timeline.accept("repair " + each.fault() + " of " + names(each.victims()));
                each.heal().run();
                each.victims().forEach(this::awaitAnswer);
            }
        }
    }

    /** Returns a log-uniform duration from 0.1 to 6 seconds. */
    private long faultDurationMillis() {
        return Math.round(100 * Math.pow(60, random.nextDouble()));
    }

    private Fault randomFault() {
        int sum = 0;
        for (Fault fault : Fault.values()) {
            sum += fault.weight;
        }
        int dice = random.nextInt(sum);
        for (Fault fault : Fault.values()) {
            dice -= fault.weight;
            if (dice < 0) {
                return fault;
            }
        }
        throw new IllegalStateException("the weights do not add up");
    }

    /** Usually picks one manager, half the time the leader; sometimes two or all. */
    private List<LabHost> victims(Set<LabHost> taken) {
        int dice = random.nextInt(10);
        boolean leader = random.nextBoolean();
        List<LabHost> drawn = new ArrayList<>(hosts);
        Collections.shuffle(drawn, random);
        if (leader) {
            String name = leader();
            drawn.sort(Comparator.comparing((LabHost host) -> !host.name().equals(name)));
        }
        int count = dice < 7 ? 1 : dice < 9 ? 2 : 3;
        return drawn.subList(0, count).stream()
                .filter(host -> !taken.contains(host))
                .toList();
    }

    private @Nullable String leader() {
        for (LabHost host : hosts) {
            try {
                Matcher matcher = LEADER.matcher(host.api()
                        .send("GET", "/nodes", "", Duration.ofMillis(500))
                        .body());
                String name = null;
                while (matcher.find()) {
                    if (matcher.group(1) == null) {
                        return name;
                    }
                    name = matcher.group(1);
                }
            } catch (IOException e) {
                timeline.accept("a manager does not say who leads: " + e);
            }
        }
        return null;
    }

    private void markFaulty(List<LabHost> victims) {
        synchronized (health) {
            breaks++;
            victims.forEach(victim -> touched.put(victim, breaks));
            recordHealth();
        }
    }

    /** Marks a manager as recovered once it responds, unless another fault hits it first. */
    private void awaitAnswer(LabHost victim) {
        Integer broken;
        synchronized (health) {
            broken = touched.get(victim);
        }
        SocketApi api = victim.api();
        Thread.startVirtualThread(() -> {
            while (true) {
                synchronized (health) {
                    if (!Objects.equals(touched.get(victim), broken)) {
                        return;
                    }
                }
                if (responds(api)) {
                    break;
                }
                pause(50);
            }
            synchronized (health) {
                if (touched.remove(victim, broken)) {
                    recordHealth();
                }
            }
        });
    }

    private static boolean responds(SocketApi api) {
        try {
            return api.send("GET", "/swarm", "", Duration.ofSeconds(1)).status() == 200;
        } catch (IOException e) {
            return false;
        }
    }

    private void recordHealth() {
        health.add(new Health(System.nanoTime(), hosts.size() - touched.size() > hosts.size() / 2));
    }

    private ActiveFault inject(Fault fault, List<LabHost> victims) {
        injected.merge(fault, 1, Integer::sum);
        timeline.accept(fault + " of " + names(victims));
        Runnable healAction = switch (fault) {
            case KILL -> kill(victims);
            case STOP -> stop(victims);
            case POWER_LOSS -> losePower(victims);
            case DISK_DIES -> loseDisk(victims);
            case PAUSE_SHORTLY -> pauseShortly(victims);
            case PAUSE_LONG -> pauseLong(victims);
            case CUT_OFF -> filter(victims, "both", "drop");
            case BREAK_CONNECTIONS -> filter(victims, "both", "reject with tcp reset");
            case CUT_INCOMING -> filter(victims, "in", "drop");
            case CUT_OUTGOING -> filter(victims, "out", "drop");
            case CUT_ONE_LINK -> cutOneLink(victims.getFirst());
            case FLAP -> flap(victims);
            case LOSE_PACKETS ->
                filter(victims, "both", "numgen random mod 100 < " + (3 + random.nextInt(50)) + " drop");
            case SLOW_LINKS -> slowLinks(victims);
            case FULL_DISK -> fillDisk(victims);
            case SLOW_DISK -> stallDisks(victims);
        };
        return new ActiveFault(fault, victims, healAction);
    }

    private Runnable kill(List<LabHost> victims) {
        inParallel(victims, LabHost::kill);
        return () -> inParallel(victims, this::start);
    }

    private Runnable stop(List<LabHost> victims) {
        inParallel(victims, LabHost::stop);
        return () -> inParallel(victims, this::start);
    }

    private void start(LabHost host) {
        host.restartWithoutWaiting();
    }

    /** Half the time the disks freeze first, so that many writes are in flight. */
    private Runnable losePower(List<LabHost> victims) {
        inParallel(victims, this::saveLogTail);
        if (random.nextBoolean()) {
            inParallel(victims, this::freezeDisk);
            pause(100 + random.nextInt(1000));
        }
        lab.losePower(victims);
        return powerOn(victims);
    }

    private Runnable loseDisk(List<LabHost> victims) {
        lab.failDisks(victims);
        return () -> {
            lab.losePower(victims);
            powerOn(victims).run();
        };
    }

    private Runnable powerOn(List<LabHost> victims) {
        int[] tails = random.ints(victims.size(), 0, 6).toArray();
        int[] sizes = random.ints(victims.size(), 1, 6000).toArray();
        return () -> {
            for (int i = 0; i < victims.size(); i++) {
                victims.get(i).powerOn();
                appendTornTail(victims.get(i), tails[i], sizes[i]);
            }
            inParallel(victims, this::start);
        };
    }

    /** Saves the newest Raft log file, including its unsynced data. */
    private void saveLogTail(LabHost host) {
        host.exec(
                "sh",
                "-c",
                newest(host) + "cp \"$f\" /run/tail-of-log; cp /run/tail-of-log " + host.directory()
                        + "/; basename \"$f\" > " + host.directory() + "/tail-of-log.name");
    }

    private static String newest(LabHost host) {
        return "f=$(find " + host.directory() + "/data -name 'log-0*' | sort | tail -n 1); [ -n \"$f\" ] || exit 0; ";
    }

    /** Appends a torn write to the newest Raft log file. */
    private void appendTornTail(LabHost host, int kind, int size) {
        String kept = host.directory() + "/tail-of-log";
        String what = switch (kind) {
            case 0, 1 ->
                // A prefix of the unsynced data.
                "n=$(stat -c %s \"$f\"); [ \"$(basename \"$f\")\" = \"$(cat " + kept + ".name)\" ] || exit 0; "
                        + "tail -c +$((n + 1)) " + kept + " | head -c " + size + " >> \"$f\"; "
                        + "echo $(($(stat -c %s \"$f\") - n)) written bytes";
            case 2 -> "head -c " + size + " /dev/zero >> \"$f\"; echo " + size + " zeros";
            case 3 -> "head -c " + size + " /dev/urandom >> \"$f\"; echo " + size + " random bytes";
            default -> "echo nothing";
        };
        String done =
                host.exec("sh", "-c", newest(host) + what + "; sync \"$f\"").expect();
        timeline.accept("the log of " + host.name() + " got a tail of " + done);
    }

    private Runnable pauseShortly(List<LabHost> victims) {
        int times = 1 + random.nextInt(4);
        int millis = 50 + random.nextInt(500);
        for (int i = 0; i < times; i++) {
            victims.forEach(LabHost::pause);
            pause(millis);
            victims.forEach(LabHost::resume);
            pause(millis / 2);
        }
        return () -> {};
    }

    private Runnable pauseLong(List<LabHost> victims) {
        victims.forEach(LabHost::pause);
        pause(700 + random.nextInt(2500));
        return () -> victims.forEach(LabHost::resume);
    }

    private Runnable filter(List<LabHost> victims, String direction, String verdict) {
        for (LabHost victim : victims) {
            for (LabHost other : hosts) {
                if (other != victim) {
                    if (!direction.equals("out")) {
                        rule(victim, other, verdict);
                    }
                    if (!direction.equals("in")) {
                        rule(other, victim, verdict);
                    }
                }
            }
        }
        return () -> victims.forEach(this::unfilter);
    }

    private Runnable cutOneLink(LabHost victim) {
        List<LabHost> others = hosts.stream().filter(host -> host != victim).toList();
        LabHost other = others.get(random.nextInt(others.size()));
        rule(victim, other, "drop");
        rule(other, victim, "drop");
        return () -> unfilter(victim);
    }

    private Runnable flap(List<LabHost> victims) {
        int times = 3 + random.nextInt(10);
        String verdict = random.nextBoolean() ? "drop" : "reject with tcp reset";
        for (int i = 0; i < times; i++) {
            Runnable healAction = filter(victims, "both", verdict);
            pause(30 + random.nextInt(600));
            healAction.run();
            pause(30 + random.nextInt(300));
        }
        return () -> {};
    }

    /** Sets a host's nftables verdict for packets from another host. */
    private void rule(LabHost at, LabHost from, String verdict) {
        boolean reject = verdict.startsWith("reject");
        rules.put(
                new Link(at, from),
                "ip saddr " + addresses.get(from) + (reject ? " meta l4proto tcp " : " ") + verdict);
        apply(at);
    }

    private void unfilter(LabHost victim) {
        if (rules.keySet().removeIf(link -> link.at() == victim || link.from() == victim)) {
            hosts.forEach(this::apply);
        }
    }

    private void apply(LabHost at) {
        StringBuilder script = new StringBuilder("""
                table inet torture {}
                delete table inet torture
                table inet torture {
                chain incoming {
                type filter hook input priority 0
                """);
        rules.forEach((link, rule) -> script.append(link.at() == at ? rule + "\n" : ""));
        network(at, "nft", script.append("}\n}\n").toString());
    }

    private Runnable slowLinks(List<LabHost> victims) {
        int kilobits = 64 << random.nextInt(6);
        for (LabHost victim : victims) {
            network(
                    victim,
                    "tc",
                    "qdisc",
                    "replace",
                    "dev",
                    "eth0",
                    "root",
                    "tbf",
                    "rate",
                    kilobits + "kbit",
                    "burst",
                    "4kb",
                    "latency",
                    (50 + random.nextInt(1500)) + "ms");
        }
        return () -> victims.forEach(victim -> network(victim, "tc", "qdisc", "delete", "dev", "eth0", "root"));
    }

    /** Runs a command in a host's network namespace, which also exists while the host is off. */
    private void network(LabHost host, String... command) {
        List<String> all = new ArrayList<>(List.of("ip", "netns", "exec", host.name()));
        all.addAll(List.of(command));
        Shell.run(all.toArray(String[]::new)).expect();
    }

    private Runnable fillDisk(List<LabHost> victims) {
        for (LabHost victim : victims) {
            String ballast = victim.directory() + "/data/ballast";
            victim.exec(
                    "sh",
                    "-c",
                    "fallocate -l $(($(stat -f -c '%a * %S' " + victim.directory() + "/data))) " + ballast
                            + "; dd if=/dev/zero of=" + ballast + "2 bs=4k");
        }
        return () -> victims.forEach(victim -> victim.exec(
                        "rm", "-f", victim.directory() + "/data/ballast", victim.directory() + "/data/ballast2")
                .expect());
    }

    private Runnable stallDisks(List<LabHost> victims) {
        int times = 1 + random.nextInt(5);
        int millis = 20 + random.nextInt(700);
        for (int i = 0; i < times; i++) {
            inParallel(victims, this::freezeDisk);
            pause(millis);
            victims.forEach(victim ->
                    victim.exec("fsfreeze", "-u", victim.directory() + "/data").expect());
            pause(millis / 2);
        }
        return () -> {};
    }

    /** Blocks all writes to a host's disk. */
    private void freezeDisk(LabHost victim) {
        victim.exec("fsfreeze", "-f", victim.directory() + "/data").expect();
    }

    /** Waits until every manager is running, accepts a write and reads it back. */
    private void assertRecovers() {
        timeline.accept("all faults are repaired; waiting for the cluster to respond");
        for (LabHost host : hosts) {
            if (!host.isRunning()) {
                throw new AssertionError("the engine of " + host.name() + " ended by itself");
            }
        }
        long begin = System.nanoTime();
        long deadline = begin + RECOVERY.toNanos();
        for (LabHost host : hosts) {
            String name = "probe-" + ++probes;
            while (true) {
                String answer = probe(host.api(), name);
                if (answer.isEmpty()) {
                    break;
                }
                if (System.nanoTime() > deadline) {
                    throw new AssertionError(host.name() + " takes no writes " + RECOVERY.toSeconds()
                            + " s after all faults were repaired: " + answer);
                }
                pause(100);
            }
        }
        slowestRecoveryNanos = Math.max(slowestRecoveryNanos, System.nanoTime() - begin);
        timeline.accept("the cluster answers");
    }

    private static String probe(SocketApi api, String name) {
        try {
            SocketApi.Response created = api.send(
                    "POST", "/configs/create", "{\"Name\":\"" + name + "\",\"Data\":\"eA==\"}", Duration.ofSeconds(5));
            if (created.status() != 201 && created.status() != 409) {
                return created.toString();
            }
            SocketApi.Response removed = api.send("DELETE", "/configs/" + name, "", Duration.ofSeconds(5));
            return removed.status() == 204 || removed.status() == 404 ? "" : removed.toString();
        } catch (IOException e) {
            return String.valueOf(e);
        }
    }

    private static void inParallel(List<LabHost> hosts, Consumer<LabHost> action) {
        List<CompletableFuture<Void>> all = hosts.stream()
                .map(host -> CompletableFuture.runAsync(() -> action.accept(host), Thread::startVirtualThread))
                .toList();
        try {
            all.forEach(CompletableFuture::join);
        } catch (CompletionException e) {
            throw new AssertionError(String.valueOf(e.getCause()), e);
        }
    }

    private static String names(Collection<LabHost> hosts) {
        return String.join(", ", hosts.stream().map(LabHost::name).sorted().toList());
    }

    private static void pause(long millis) {
        LockSupport.parkNanos(Duration.ofMillis(millis).toNanos());
    }
}
