package io.skep.simulation.invariants;

import io.skep.simulation.environment.ViolationRecorder;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus.State;
import io.skep.wire.ReportSessions;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;

/**
 * Checks when nodes change their state, and when their tasks are orphaned, across leader changes and stalls. It needs
 * to know every report and every step of the leader, so it applies only where one manager has all sessions.
 */
public final class LivenessRules {
    private static final int UNKNOWN_PERIODS = 2;
    private static final int DOWN_PERIODS = 3;
    private static final int NEW_LEADER_PERIODS = 6;
    private static final Duration PERIOD_MIN = Duration.ofSeconds(5);
    private static final Duration ORPHANED_AFTER = Duration.ofHours(24);

    private final ViolationRecorder verdict;

    /** The last report of each node to the current leader. */
    private final Map<String, Instant> heard = new HashMap<>();

    private final Map<String, Instant> downSince = new HashMap<>();
    private Instant elected = Instant.EPOCH;
    private Instant stalled = Instant.EPOCH;

    public LivenessRules(ViolationRecorder verdict) {
        this.verdict = verdict;
    }

    public void onElection(Instant now) {
        elected = now;
        heard.clear();
    }

    /** Records that the leader runs again after a long pause. */
    public void onStall(Instant now) {
        stalled = now;
    }

    /** Checks a step of the leader, even one that changes nothing. */
    public void check(ClusterState before, ClusterState after, Instant now, ReportSessions report) {
        Duration period = TaskPredicates.duration(Objects.requireNonNull(after.cluster())
                .getSpec()
                .getDispatcher()
                .getHeartbeatPeriod());
        report.getNodeIdsList().forEach(id -> heard.put(id, now));
        for (Node node : after.nodes().values()) {
            String id = node.getId();
            State state = node.getStatus().getState();
            State former =
                    Objects.requireNonNull(before.nodes().get(id)).getStatus().getState();
            if (report.getNodeIdsList().contains(id)) {
                require(state == State.READY, id, "has a session, but is " + state);
            } else if (report.getLostNodeIdsList().contains(id)) {
                require(state == State.DOWN, id, "was reported lost, but is " + state);
            } else {
                checkSilent(id, former, state, now, period);
            }
            if (state == State.DOWN) {
                checkOrphans(before, after, id, downSince.computeIfAbsent(id, _ -> now), now);
            } else {
                downSince.remove(id);
            }
        }
    }

    private void checkSilent(String id, State former, State state, Instant now, Duration period) {
        Duration silence = Duration.between(later(heard.getOrDefault(id, elected), stalled), now);
        if (state == State.DOWN && former != State.DOWN) {
            require(
                    silence.compareTo(PERIOD_MIN.multipliedBy(DOWN_PERIODS)) >= 0
                            && (heard.containsKey(id)
                                    || !now.isBefore(elected.plus(PERIOD_MIN.multipliedBy(NEW_LEADER_PERIODS)))),
                    id,
                    "is marked down although its leader has missed it for only " + silence.toSeconds() + " s");
        } else if (state != State.DOWN) {
            require(state == former || state == State.UNKNOWN, id, "is ready again without a session");
            require(former != State.DOWN, id, "is no longer down, although it has no session");
            int periods = state == State.READY ? UNKNOWN_PERIODS : NEW_LEADER_PERIODS;
            require(
                    silence.compareTo(period.multipliedBy(periods)) <= 0,
                    id,
                    "is still " + state + " after " + silence.toSeconds() + " s without a session");
        }
    }

    private void checkOrphans(ClusterState before, ClusterState after, String id, Instant down, Instant now) {
        Instant earliest = later(down, elected).plus(ORPHANED_AFTER);
        Instant latest = later(earliest, stalled.plus(ORPHANED_AFTER));
        for (Task task : after.tasksOfNode(id)) {
            Task former = before.tasks().get(task.getId());
            if (TaskPredicates.is(task, TaskState.ORPHANED)) {
                require(
                        former == null || TaskPredicates.isTerminal(former) || !now.isBefore(earliest),
                        id,
                        "has its tasks orphaned before one leader has seen it down for a day");
            } else if (task.getStatus().getStateValue() >= TaskState.ASSIGNED_VALUE) {
                require(
                        TaskPredicates.isTerminal(task) || !now.isAfter(latest),
                        id,
                        "has been down for a day, but its tasks are not orphaned");
            }
        }
    }

    private static Instant later(Instant one, Instant other) {
        return one.isAfter(other) ? one : other;
    }

    private void require(boolean holds, String nodeId, String problem) {
        if (!holds) {
            throw verdict.violation("failure detection", "node " + nodeId + " " + problem);
        }
    }
}
