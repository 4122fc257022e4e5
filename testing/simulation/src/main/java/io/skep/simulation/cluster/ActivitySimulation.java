package io.skep.simulation.cluster;

import io.skep.control.activity.Activities;
import io.skep.control.activity.Activity;
import io.skep.control.activity.ActivityKind;
import io.skep.control.volume.Replicas;
import io.skep.control.volume.replica.ReplicaStatus;
import io.skep.simulation.cluster.ActivityStack.Layout;
import io.skep.simulation.environment.Trace;
import io.skep.simulation.environment.ViolationRecorder;
import io.skep.simulation.environment.VirtualTime;
import io.skep.simulation.invariants.AcknowledgedWrites;
import io.skep.simulation.invariants.ActivityRules;
import io.skep.simulation.invariants.Invariants;
import io.skep.simulation.invariants.ReplicaRules;
import io.skep.simulation.invariants.TaskPredicates;
import io.skep.simulation.workload.SpecGenerator;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.ReplicaPair;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Overlaps all operations on a stack's data, with pinned volumes, replicated volumes and host paths, while its tasks
 * write. After each round, every operation must end and the app must run again.
 *
 * <p>It has its own state, clock and random source, and does not affect the rest of a run.
 */
public final class ActivitySimulation {
    private static final String REPLICAS = "replicas converge";

    /** The invariants that only this simulation checks. */
    public static final Set<String> RULES = Set.of(
            AcknowledgedWrites.RULE,
            ActivityRules.TURNS,
            ActivityRules.ABORTS,
            ActivityRules.ENDS,
            ReplicaRules.REPORTS,
            ReplicaRules.PROMOTION,
            REPLICAS);

    private static final int ROUNDS = 5;
    private static final int ROUND_TURNS = 40;
    private static final int RECOVERY_TURNS = 600;

    private final ViolationRecorder verdict;
    private final Random random;
    private final ActivityCluster cluster;
    private final ActivityStack stack;
    private final ActivityOwner owner;
    private final ActivityFaults faults;
    private int turns;

    ActivitySimulation(ViolationRecorder verdict, Trace trace, Random random) {
        this(verdict, trace, SpecGenerator.pickOne(List.of(Layout.values()), random), random);
    }

    ActivitySimulation(ViolationRecorder verdict, Trace trace, Layout layout, Random random) {
        this.verdict = verdict;
        this.random = random;
        this.cluster = new ActivityCluster(verdict, trace, random);
        this.stack = new ActivityStack(cluster, layout, random);
        this.owner = new ActivityOwner(cluster, stack, random);
        this.faults = new ActivityFaults(cluster, random);
    }

    /** Runs this part of a seed's run alone. */
    public static SimulatedCluster.Result runAlone(long seed, @Nullable Consumer<String> out) {
        ViolationRecorder verdict = new ViolationRecorder();
        Random random = random(seed);
        ActivitySimulation simulation = new ActivitySimulation(verdict, new Trace(new VirtualTime(), out), random);
        simulation.run();
        return new SimulatedCluster.Result(
                verdict.first(),
                Duration.ofSeconds(simulation.turns).toNanos(),
                simulation.cluster.state().version(),
                random.nextLong(),
                simulation.pairs().size() + " pairs of operations");
    }

    static Random random(long seed) {
        return new Random(seed * 1_000_003);
    }

    Set<ActivityOwner.Pair> pairs() {
        return owner.pairs;
    }

    void run() {
        SteppedLeader.runQuietly(verdict, () -> {
            recover();
            for (int round = 0; round < ROUNDS; round++) {
                boolean replicated = cluster.state().volumes().values().stream().anyMatch(Replicas::isReplicated);
                switch (random.nextInt(replicated ? 4 : 2)) {
                    case 0 -> overlap(0);
                    case 1 -> overlap(10);
                    default -> strainReplicas();
                }
                recover();
            }
        });
    }

    /** Requests one operation as soon as another runs, without faults. */
    void run(ActivityOwner.Pair pair) {
        SteppedLeader.runQuietly(verdict, () -> {
            recover();
            cluster.activities.setCalm(true);
            VolumeRecord volume = stack.volumes(ActivityStack.DATABASE).getFirst();
            owner.request(pair.running(), ActivityStack.DATABASE, volume);
            for (int turn = 0;
                    turn < ROUND_TURNS && cluster.activities.running().isEmpty();
                    turn++) {
                turn();
            }
            owner.request(pair.requested(), ActivityStack.DATABASE, volume);
            recover();
        });
    }

    private void overlap(int faultPercent) {
        cluster.log(() -> faultPercent == 0 ? "a round without faults" : "a round with faults");
        cluster.setFaulty(faultPercent > 0);
        cluster.activities.setCalm(faultPercent == 0);
        for (int turn = 0; turn < ROUND_TURNS; turn++) {
            while (cluster.hasLeader() && random.nextInt(5) == 0) {
                owner.doAnything();
            }
            if (random.nextInt(1000) < faultPercent) {
                owner.loseClient();
            }
            disturb(faultPercent);
        }
    }

    /** Operations keep the tasks stopped for much of the time, which would hide most faults from them. */
    private void strainReplicas() {
        cluster.log(() -> "a round with many faults");
        cluster.setFaulty(true);
        cluster.activities.setCalm(false);
        for (int turn = 0; turn < ROUND_TURNS; turn++) {
            if (cluster.hasLeader() && random.nextInt(60) == 0) {
                owner.request(
                        ActivityKind.MOVE,
                        ActivityStack.DATABASE,
                        stack.volumes(ActivityStack.DATABASE).getFirst());
            }
            disturb(20);
        }
    }

    /** A prompt change of the leader is no fault: it must abort nothing. */
    private void disturb(int faultPercent) {
        if (random.nextInt(100) < faultPercent) {
            faults.injectOne();
        } else if (random.nextInt(25) == 0) {
            cluster.loseLeader(1);
        }
        turn();
    }

    private void turn() {
        turns++;
        cluster.turn();
        if (cluster.hasLeader()) {
            owner.advance();
        }
    }

    private void recover() {
        cluster.log(() -> "recovery");
        cluster.setFaulty(false);
        for (int turn = 0; turn < RECOVERY_TURNS; turn++) {
            if (cluster.hasLeader()) {
                owner.tidyUp();
            }
            turn();
            if (cluster.isHealed() && owner.isIdle() && unfinished() == null && unprotected() == null) {
                owner.onRecovery();
                return;
            }
        }
        String unprotected = unprotected();
        throw unprotected == null
                ? verdict.violation(ActivityRules.ENDS, String.valueOf(unfinished()))
                : verdict.violation(REPLICAS, unprotected);
    }

    private @Nullable String unfinished() {
        ClusterState state = cluster.state();
        List<Activity> activities = new Activities(state).all();
        if (!activities.isEmpty()) {
            return "these do not end: " + activities;
        } else if (!stack.isDeployed()) {
            return "the stack cannot be deployed";
        }
        for (Service service : SpecGenerator.sorted(state, Kind.SERVICE)) {
            List<Task> live = state.tasksOfService(service.getId()).stream()
                    .filter(TaskPredicates::isLive)
                    .toList();
            if (live.size() != 1
                    || !TaskPredicates.is(live.getFirst(), TaskState.RUNNING)
                    || !cluster.writes.isServing(live.getFirst())) {
                return service.getSpec().getAnnotations().getName() + " does not run: "
                        + live.stream()
                                .map(task -> Invariants.describe(task) + " "
                                        + task.getStatus().getErr())
                                .toList();
            }
        }
        return null;
    }

    private @Nullable String unprotected() {
        for (VolumeRecord volume : SpecGenerator.sorted(cluster.state(), Kind.VOLUME)) {
            ReplicaPair pair = Replicas.pair(volume);
            if (Replicas.isReplicated(volume)
                    && !(pair.getState() == ReplicaPair.State.IN_SYNC
                            && hasCurrentReplica(volume.getNodeId(), volume)
                            && hasCurrentReplica(pair.getStandbyId(), volume))) {
                return "volume " + volume.getName() + " does not get back in sync: "
                        + ReplicaStatus.describe(cluster.state(), volume);
            }
        }
        return null;
    }

    private boolean hasCurrentReplica(String nodeId, VolumeRecord volume) {
        SimulatedReplica replica =
                cluster.host(nodeId).replicas.find(Replicas.pair(volume).getId());
        return replica != null
                && replica.isLinked()
                && replica.isUpToDate()
                && cluster.writes.isCurrent(volume.getName(), replica);
    }
}
