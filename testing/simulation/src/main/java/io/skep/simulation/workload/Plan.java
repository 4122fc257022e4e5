package io.skep.simulation.workload;

import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.SplittableRandom;

/**
 * The complete description of a run: the cluster size, and the timed operations and faults.
 *
 * @param seed the source of all randomness
 * @param managers the initial number of managers
 * @param workers the initial number of workers
 * @param heartbeatSeconds the heartbeat period of nodes
 * @param snapshotEntries the number of entries between snapshots
 * @param serialised whether messages are serialised in transit
 * @param faultsEndNanos the time at which all faults end
 * @param varied whether the seed also determines the {@link WorkloadMix}
 * @param actions the actions, in time order
 */
public record Plan(
        long seed,
        int managers,
        int workers,
        int heartbeatSeconds,
        int snapshotEntries,
        boolean serialised,
        long faultsEndNanos,
        boolean varied,
        List<Action> actions) {
    /** The time of the first action, once the cluster has formed. */
    static final long BEGIN_NANOS = 6_000_000_000L;

    private static final int GOSSIP_ONE_IN = 4;
    private static final int CALLERS_ONE_IN = 4;
    private static final int CALLERS_AT = 2;
    private static final int VOLUMES_ONE_IN = 4;
    private static final int VOLUMES_AT = 1;
    private static final int SHARED_VOLUMES_ONE_IN = 8;
    private static final int SHARED_VOLUMES_AT = 3;
    private static final int ROTATION_ONE_IN = 5;
    private static final long JOB_RUNNING_NANOS = 500_000_000;
    private static final long OPENING_STEP_NANOS = 50_000_000;

    /** The gaps between the actions of a burst, on the scale of a commit, a task start and a delay. */
    private static final long[] BURST_NANOS = {3_000_000, 300_000_000, 2_000_000_000};

    private static final int[] MANAGERS = {1, 3, 3, 3, 3, 5};

    public Plan {
        actions = List.copyOf(actions);
    }

    public static Plan of(long seed) {
        Random random = new Random(seed * 0x9E3779B97F4A7C15L + 1);
        int managers = MANAGERS[random.nextInt(MANAGERS.length)];
        int workers = 1 + random.nextInt(6);
        int heartbeat = random.nextInt(3) == 0 ? 5 : 1 + random.nextInt(2);
        int snapshot = 5 + random.nextInt(random.nextBoolean() ? 20 : 200);
        boolean serialised = random.nextInt(8) == 0;
        long length = (20 + random.nextInt(60)) * 1_000_000_000L;
        int count = 20 + random.nextInt(80);
        WorkloadMix mix = new WorkloadMix(seed);
        List<Action> actions = new ArrayList<>();
        long at = BEGIN_NANOS;
        for (Action.Kind kind : mix.opening()) {
            actions.add(new Action(at, kind, random.nextLong()));
            at += OPENING_STEP_NANOS;
        }
        for (int i = 0; i < count; i++) {
            at = mix.has(WorkloadMix.Feature.BURSTS, random)
                    ? Math.min(
                            at + random.nextLong(BURST_NANOS[random.nextInt(BURST_NANOS.length)]), BEGIN_NANOS + length)
                    : BEGIN_NANOS + random.nextLong(length);
            actions.add(new Action(at, mix.nextKind(random), random.nextLong()));
        }
        if (mix.flood) {
            actions.add(new Action(BEGIN_NANOS + random.nextLong(length), Action.Kind.FLOOD, random.nextLong()));
        }
        if (Math.floorMod(seed, CALLERS_ONE_IN) == CALLERS_AT) {
            addRules(actions, seed, length);
        }
        if (Math.floorMod(seed, VOLUMES_ONE_IN) == VOLUMES_AT) {
            addVolumes(actions, seed, length);
        }
        // Only a task manager fences its writers.
        if (Math.floorMod(seed, SHARED_VOLUMES_ONE_IN) == SHARED_VOLUMES_AT && mix.taskManagers) {
            addVolumes(actions, seed, length);
            addSharedVolumes(actions, seed, length);
        }
        StartWorkload.addActions(actions, seed, length);
        if (Math.floorMod(seed, 2) == 1) {
            ChangeWorkload.replaceActions(
                    actions, seed, actions.stream().anyMatch(action -> action.kind() == Action.Kind.PIN_VOLUMES));
        }
        addSupplementaryFaults(actions, mix, seed, length);
        actions.sort((a, b) -> Long.compare(a.atNanos(), b.atNanos()));
        return new Plan(seed, managers, workers, heartbeat, snapshot, serialised, BEGIN_NANOS + length, true, actions);
    }

    /** Adds changes of access rules, from a separate random source so that the other actions stay the same. */
    private static void addRules(List<Action> actions, long seed, long length) {
        Random random = new Random(seed * 0x9E3779B97F4A7C15L + 2);
        int count = 10 + random.nextInt(30);
        for (int i = 0; i < count; i++) {
            long at = BEGIN_NANOS + (long) (random.nextDouble() * length);
            actions.add(new Action(at, Action.Kind.CHANGE_RULES, random.nextLong()));
        }
    }

    /** Adds the actions on volumes. One run in three pins them late, when tasks have left copies on several nodes. */
    private static void addVolumes(List<Action> actions, long seed, long length) {
        Random random = new Random(seed * 0x9E3779B97F4A7C15L + 3);
        long pinnedAt = random.nextInt(3) == 0 ? BEGIN_NANOS + random.nextLong(length / 2) : BEGIN_NANOS - 1;
        actions.add(new Action(pinnedAt, Action.Kind.PIN_VOLUMES, random.nextLong()));
        actions.add(new Action(BEGIN_NANOS, Action.Kind.CONFIGURE_BACKUPS, random.nextLong()));
        for (int left = 10 + random.nextInt(20); left > 0; left--) {
            Action.Kind kind = SpecGenerator.pickOne(VolumeWorkload.ACTIONS, random);
            actions.add(new Action(BEGIN_NANOS + random.nextLong(length), kind, random.nextLong()));
        }
        for (int left = 2 + random.nextInt(3); left > 0; left--) {
            VolumeWorkload.overlap(BEGIN_NANOS + random.nextLong(length), random).stream()
                    .filter(action -> action.atNanos() < BEGIN_NANOS + length)
                    .forEach(actions::add);
        }
        VolumeWorkload.lostOwner(BEGIN_NANOS + random.nextLong(length / 4, length / 2), random).stream()
                .filter(action -> action.atNanos() < BEGIN_NANOS + length)
                .forEach(actions::add);
    }

    /** Returns whether services have dependencies and schedules in this run. */
    public boolean hasStartLabels() {
        return actions.stream().anyMatch(action -> action.kind() == Action.Kind.POWER_CUT);
    }

    /** Returns whether services have named volumes in this run. */
    public boolean hasVolumes() {
        return actions.stream().anyMatch(action -> action.kind() == Action.Kind.PIN_VOLUMES);
    }

    /** Adds services with shared volumes early in the run, and faults for their writers. */
    private static void addSharedVolumes(List<Action> actions, long seed, long length) {
        Random random = new Random(seed * 0x9E3779B97F4A7C15L + 5);
        for (int i = 0; i < 4; i++) {
            actions.add(
                    new Action(BEGIN_NANOS + i * OPENING_STEP_NANOS, Action.Kind.CREATE_SERVICE, random.nextLong()));
            actions.add(new Action(BEGIN_NANOS + random.nextLong(length), Action.Kind.LOSE_WRITER, random.nextLong()));
        }
    }

    /** Returns whether some of the volumes are shared ones. */
    public boolean hasSharedVolumes() {
        return actions.stream().anyMatch(action -> action.kind() == Action.Kind.LOSE_WRITER);
    }

    private static void addSupplementaryFaults(List<Action> actions, WorkloadMix mix, long seed, long length) {
        SplittableRandom random = new SplittableRandom(~seed);
        for (int left = random.nextBoolean() ? random.nextInt(8) : 0; left > 0; left--) {
            actions.add(new Action(BEGIN_NANOS + random.nextLong(length), Action.Kind.LOSE_REPORT, random.nextLong()));
        }
        if (random.nextInt(ROTATION_ONE_IN) == 0) {
            actions.add(new Action(BEGIN_NANOS + random.nextLong(length), Action.Kind.ROTATE_KEYS, random.nextLong()));
        }
        if (mix.focus == WorkloadMix.Focus.JOBS && random.nextBoolean()) {
            for (Action action : List.copyOf(actions)) {
                long at = action.atNanos() + JOB_RUNNING_NANOS;
                boolean startsJob =
                        action.kind() == Action.Kind.CREATE_JOB || action.kind() == Action.Kind.RUN_JOB_AGAIN;
                if (startsJob && at < BEGIN_NANOS + length && random.nextInt(3) == 0) {
                    actions.add(new Action(at, Action.Kind.ISOLATE_JOB, random.nextLong()));
                }
            }
        }
        for (int left = mix.taskManagers && random.nextInt(3) == 0 ? 1 + random.nextInt(3) : 0; left > 0; left--) {
            actions.add(new Action(BEGIN_NANOS + random.nextLong(length), Action.Kind.HANG_RUNTIME, random.nextLong()));
        }
        for (int left = random.nextInt(3) == 0 ? 1 + random.nextInt(2) : 0; left > 0; left--) {
            actions.add(
                    new Action(BEGIN_NANOS + random.nextLong(length), Action.Kind.WRONG_NODE_CLOCK, random.nextLong()));
        }
    }

    public WorkloadMix mix() {
        return varied ? new WorkloadMix(seed) : WorkloadMix.UNIFORM;
    }

    /** Returns whether this run simulates gossip. Only some do, because it is slow. */
    public boolean gossips() {
        return Math.floorMod(seed, GOSSIP_ONE_IN) == 0;
    }

    /** Returns the plan as text, which {@link #parse} reads. */
    public String text() {
        StringBuilder text = new StringBuilder();
        text.append("%d %d %d %d %d %b %d%s%n"
                .formatted(
                        seed,
                        managers,
                        workers,
                        heartbeatSeconds,
                        snapshotEntries,
                        serialised,
                        faultsEndNanos,
                        varied ? " varied" : ""));
        for (Action action : actions) {
            text.append("%d %s %d%n".formatted(action.atNanos(), action.kind(), action.seed()));
        }
        return text.toString();
    }

    public static Plan parse(String text) {
        List<String> lines = text.lines().filter(line -> !line.startsWith("#")).toList();
        String[] first = lines.getFirst().split(" ", -1);
        List<Action> actions = new ArrayList<>();
        for (String line : lines.subList(1, lines.size())) {
            String[] parts = line.split(" ", -1);
            actions.add(new Action(Long.parseLong(parts[0]), Action.Kind.valueOf(parts[1]), Long.parseLong(parts[2])));
        }
        return new Plan(
                Long.parseLong(first[0]),
                Integer.parseInt(first[1]),
                Integer.parseInt(first[2]),
                Integer.parseInt(first[3]),
                Integer.parseInt(first[4]),
                Boolean.parseBoolean(first[5]),
                Long.parseLong(first[6]),
                first.length > 7 && first[7].equals("varied"),
                actions);
    }

    public Plan with(List<Action> others) {
        return new Plan(
                seed, managers, workers, heartbeatSeconds, snapshotEntries, serialised, faultsEndNanos, varied, others);
    }
}
