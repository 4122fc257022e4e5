package io.skep.manager.dispatcher;

import io.skep.control.model.Nodes;
import io.skep.manager.leader.CommandRouter;
import io.skep.manager.rpc.ManagerEnvironment;
import io.skep.store.Consensus.Leadership;
import io.skep.store.Consensus.Member;
import io.skep.wire.Command;
import io.skep.wire.Node;
import io.skep.wire.ReportSessions;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects, on the leader, that another manager's host is down. No session report would show this, because a manager's
 * own node has its session on that manager. Only that node is marked as lost; other nodes with a session there move to
 * other managers.
 *
 * <p>A manager is suspected when Raft reports it as unreachable, and so is the previous leader after an election. A
 * suspect is probed until it responds, or is declared lost after the same timeout as a worker
 * ({@link Dispatcher#UNREACHABLE_TIMEOUT}). Without suspects, this class is idle.
 *
 * <p>An isolated leader marks nobody as lost, because without a quorum it steps down first. Time during which the
 * leader itself was stalled does not count.
 */
public final class ManagerFailureDetector implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ManagerFailureDetector.class);
    private static final Duration INTERVAL = Duration.ofMillis(200);

    /** How long a host has already been unreachable when Raft or an election reveals it. */
    private static final Duration NOTICED_AFTER = Duration.ofSeconds(1);

    /** A new leader cannot yet know that a member is unreachable, whatever Raft reports. */
    private static final int PROBES_OF_NEW_LEADER = 10;

    private static final class Suspect {
        /** The number of probes since the manager became a suspect. */
        private int probes;

        /** How long its probes have gone unanswered. */
        private long silentNanos;

        private boolean answered;

        /** Whether the host is up but the manager is not listening, as during a restart. */
        private boolean refused;
    }

    private final ManagerEnvironment ports;
    private final CommandRouter router;
    private final Supplier<Duration> silenceMax;
    private final Map<String, Suspect> suspects = new LinkedHashMap<>();
    private @Nullable String formerLeader;
    private boolean leads;
    private boolean looking;
    private long lookedNanos;
    private boolean closed;

    /**
     * Creates the detector.
     *
     * @param silenceMax how long a host may be unreachable
     */
    public ManagerFailureDetector(ManagerEnvironment ports, CommandRouter router, Supplier<Duration> silenceMax) {
        this.ports = ports;
        this.router = router;
        this.silenceMax = silenceMax;
    }

    /** Called by the consensus when leadership changes. */
    public synchronized void leadershipChanged(Leadership leadership) {
        String self = ports.consensus().selfId();
        String leader = leadership.leaderId();
        if (leadership.ready() && !leads && formerLeader != null) {
            suspect(formerLeader);
        }
        leads = leadership.ready();
        if (leader != null && !leader.equals(self)) {
            formerLeader = leader;
        }
        check();
    }

    /** Called by the consensus when the members or their reachability may have changed. */
    public synchronized void check() {
        if (!leads) {
            suspects.clear();
            return;
        }
        for (Member member : ports.consensus().members()) {
            if (!member.reachable()) {
                suspect(member.nodeId());
            }
        }
    }

    private void suspect(String nodeId) {
        if (isNotMarkedDown(nodeId) && suspects.putIfAbsent(nodeId, new Suspect()) == null && !looking) {
            looking = true;
            lookedNanos = ports.ticker().nanoTime();
            scheduleCheck(Duration.ZERO);
        }
    }

    private boolean isNotMarkedDown(String nodeId) {
        Node node = ports.store().state().nodes().get(nodeId);
        return !Nodes.isLost(node);
    }

    private void scheduleCheck(Duration delay) {
        try {
            var _ = ports.executor().schedule(this::checkSuspects, delay.toNanos(), TimeUnit.NANOSECONDS);
        } catch (RejectedExecutionException e) {
            LOG.debug("manager monitor: stopping, probe not scheduled");
        }
    }

    private void checkSuspects() {
        Map<String, Boolean> lost = new LinkedHashMap<>();
        synchronized (this) {
            long now = ports.ticker().nanoTime();
            long passed = Math.min(now - lookedNanos, 2 * INTERVAL.toNanos());
            lookedNanos = now;
            Map<String, Member> members = new LinkedHashMap<>();
            ports.consensus().members().forEach(member -> members.put(member.nodeId(), member));
            suspects.entrySet().removeIf(each -> {
                Member member = members.get(each.getKey());
                Suspect suspect = each.getValue();
                if (member == null || !isNotMarkedDown(each.getKey()) || isCleared(suspect, member)) {
                    return true;
                }
                if (isLost(suspect, passed)) {
                    lost.put(each.getKey(), suspect.refused);
                    return true;
                }
                probe(suspect, member.address());
                return false;
            });
            looking = !suspects.isEmpty() && !closed;
            if (looking) {
                scheduleCheck(INTERVAL);
            }
        }
        lost.forEach(this::reportDown);
    }

    private static boolean isCleared(Suspect suspect, Member member) {
        return member.reachable() && (suspect.answered || suspect.probes >= PROBES_OF_NEW_LEADER);
    }

    private boolean isLost(Suspect suspect, long passedNanos) {
        suspect.silentNanos = suspect.answered || suspect.probes == 0 ? 0 : suspect.silentNanos + passedNanos;
        suspect.answered = false;
        Duration max = suspect.refused ? silenceMax.get() : silenceMax.get().minus(NOTICED_AFTER);
        return suspect.silentNanos >= max.toNanos();
    }

    private void probe(Suspect suspect, String address) {
        suspect.probes++;
        var _ = ports.probe().probe(address).thenAccept(answer -> {
            synchronized (this) {
                switch (answer) {
                    case ACCEPTED -> suspect.answered = true;
                    case REFUSED -> suspect.refused = true;
                    case NONE -> {}
                }
            }
        });
    }

    /** Reports on behalf of an unreachable manager that its own node is lost. */
    private void reportDown(String managerId, boolean exited) {
        LOG.info("manager monitor: manager is unreachable, reporting its node as lost node.id={}", managerId);
        var _ = router.execute(Command.newBuilder()
                .setRequestId(ports.ids().nextId())
                .setReportSessions(ReportSessions.newBuilder()
                        .setManagerId(managerId)
                        .addLostNodeIds(managerId)
                        .addAllExitedNodeIds(exited ? List.of(managerId) : List.of()))
                .build());
    }

    @Override
    public synchronized void close() {
        closed = true;
        suspects.clear();
    }
}
