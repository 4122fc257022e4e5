package io.skep.simulation.cluster;

import io.skep.control.data.backup.VolumeJobs;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.simulation.environment.Trace;
import io.skep.simulation.environment.ViolationRecorder;
import io.skep.simulation.invariants.PendingTaskCheck;
import io.skep.simulation.invariants.TaskPredicates;
import io.skep.simulation.workload.SpecGenerator;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Takes the volumes of one stack through what a whole simulated cluster is too slow for: a removal and a new deployment
 * while its unpinned data is away, moves that overlap restores and safe updates, and an owner that is down for up to
 * months. Leaders change and stall throughout, and workers fail.
 *
 * <p>It has its own state, clock and random source, and does not affect the rest of a run.
 */
final class StackDataSimulation {
    private static final Duration SECOND = Duration.ofSeconds(1);
    private static final Duration TURN_MAX = StackDataCluster.HEARTBEAT_PERIOD.multipliedBy(2);
    private static final Duration FOREVER = Duration.ofDays(1000);
    private static final int OVERLAPS = 3;
    private static final int OVERLAP_TURNS = 25;
    private static final int RECOVERY_TURNS = 200;

    private final ViolationRecorder verdict;
    private final Random random;
    private final StackDataCluster cluster;
    private final StackDataOwner owner;

    StackDataSimulation(ViolationRecorder verdict, Trace trace, Random random) {
        this.verdict = verdict;
        this.random = random;
        this.cluster = new StackDataCluster(verdict, trace, random);
        this.owner = new StackDataOwner(cluster, random);
    }

    void run() {
        SteppedLeader.runQuietly(verdict, this::runScenarios);
    }

    private void runScenarios() {
        owner.deploy();
        recover();
        redeploy(false);
        recover();
        redeploy(true);
        recover();
        int outageAt = random.nextInt(OVERLAPS);
        for (int i = 0; i < OVERLAPS; i++) {
            if (i == outageAt) {
                loseOwnerForLong();
                recover();
            }
            overlap();
            recover();
        }
    }

    /** Removes the stack and deploys it again, in any order with the loss or drain of the node that has its data. */
    private void redeploy(boolean withPin) {
        String node = owner.databaseNode();
        boolean forLong = random.nextInt(8) == 0;
        Runnable loss = forLong || random.nextInt(5) > 0
                ? () -> cluster.lose(node, forLong ? FOREVER : Duration.ofSeconds(10 + random.nextInt(50)))
                : owner::drain;
        List<Runnable> events = new ArrayList<>(List.of(loss, owner::remove));
        if (random.nextBoolean()) {
            events.add(random.nextBoolean() ? owner::deploy : cluster::endOutages);
        }
        Collections.shuffle(events, random);
        for (Runnable event : events) {
            event.run();
            turns(random.nextInt(6));
        }
        if (forLong) {
            passLongTime(() -> {});
        }
        if (withPin) {
            owner.switchToSkep();
        }
        owner.deploy();
        turns(4);
        if (random.nextInt(4) == 0) {
            owner.release();
            turns(4);
        }
    }

    private void turns(int count) {
        for (int turn = 0; turn < count; turn++) {
            turn(Duration.ofSeconds(2));
        }
    }

    private void overlap() {
        for (int turn = 0; turn < OVERLAP_TURNS; turn++) {
            if (random.nextInt(3) == 0) {
                owner.doAnything();
            }
            int fault = random.nextInt(100);
            if (fault < 4) {
                cluster.lose(
                        SpecGenerator.pickOne(StackDataCluster.WORKERS, random),
                        Duration.ofSeconds(random.nextInt(60)));
            } else if (fault < 5) {
                cluster.stallLeader(TURN_MAX.plusSeconds(1 + random.nextInt(40)));
            }
            turn(SECOND);
        }
    }

    /** The volume has just moved or is moving, so another node has a copy that expires. */
    private void loseOwnerForLong() {
        owner.moveDatabase();
        for (int turn = random.nextInt(16); turn > 0; turn--) {
            turn(SECOND);
        }
        if (random.nextBoolean()) {
            owner.doAnything();
        }
        String lost = owner.databaseNode();
        cluster.lose(random.nextInt(4) > 0 ? lost : SpecGenerator.pickOne(StackDataCluster.WORKERS, random), FOREVER);
        passLongTime(owner::doAnything);
    }

    private void passLongTime(Runnable meanwhile) {
        turns(10);
        // The node policy counts only the time in which one leader watches without a gap.
        for (long turn = StackDataCluster.REMOVE_DOWN_AFTER.dividedBy(TURN_MAX) + 6; turn > 0; turn--) {
            cluster.turn(TURN_MAX, true);
        }
        cluster.setHeartbeatPeriod(FOREVER);
        Duration end = Duration.ofDays(1L << random.nextInt(8));
        for (Duration length = TURN_MAX; length.compareTo(end) < 0; length = length.multipliedBy(2)) {
            if (random.nextInt(8) == 0) {
                meanwhile.run();
            }
            turn(length);
        }
        // A leader keeps the grace periods that it has granted.
        cluster.setHeartbeatPeriod(StackDataCluster.HEARTBEAT_PERIOD);
        cluster.electLeader();
    }

    private void turn(Duration length) {
        if (random.nextInt(12) == 0) {
            cluster.electLeader();
        }
        cluster.turn(length, true);
    }

    private void recover() {
        cluster.endOutages();
        cluster.turn(SECOND, false);
        owner.tidyUp();
        String missing = null;
        for (int turn = 0; turn < RECOVERY_TURNS; turn++) {
            cluster.turn(Duration.ofSeconds(3), false);
            missing = missing(cluster.state());
            if (missing == null) {
                return;
            }
        }
        throw verdict.violation("convergence", "in the simulation of a stack's data, " + missing);
    }

    private static @Nullable String missing(ClusterState state) {
        for (VolumeRecord volume : SpecGenerator.sorted(state, Kind.VOLUME)) {
            if (VolumeRecords.isMoving(volume) || VolumeJobs.isActive(volume) || VolumeRecords.isReserved(volume)) {
                return "the work on volume " + volume.getName() + " does not end";
            }
        }
        if (state.stackUpdates().values().stream().anyMatch(update -> !update.hasFinishedAt())) {
            return "a safe update does not end";
        }
        for (Service service : SpecGenerator.sorted(state, Kind.SERVICE)) {
            List<Task> live = state.tasksOfService(service.getId()).stream()
                    .filter(TaskPredicates::isLive)
                    .toList();
            String missing = live.size() == 1
                    ? missing(state, service, live.getFirst())
                    : service.getSpec().getAnnotations().getName() + " has " + live.size() + " tasks";
            if (missing != null) {
                return missing;
            }
        }
        return null;
    }

    private static @Nullable String missing(ClusterState state, Service service, Task task) {
        if (TaskPredicates.is(task, TaskState.PENDING)) {
            return new PendingTaskCheck(state, Set.of()).missing(service, task);
        }
        return TaskPredicates.is(task, TaskState.RUNNING) ? null : "task " + task.getId() + " does not start";
    }
}
