package io.skep.manager;

import io.skep.store.Consensus.Leadership;
import io.skep.store.Consensus.Member;
import io.skep.wire.Command;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus;
import io.skep.wire.ReportSessions;
import java.time.Duration;
import java.util.ArrayList;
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
 * Notices, while this manager leads, that the machine of another one is lost. Nobody else tells it: a manager's own
 * node holds its session with that manager. Only that node is lost then; others that had their sessions there go to
 * other managers.
 *
 * <p>The log says whom it does not hear from. Such a manager is suspected, and so is the former leader when this one
 * takes over. Who is suspected is probed until it answers, or is lost when it has not for as long as a worker may be
 * silent ({@link Dispatcher#SILENCE_MAX}). While nobody is suspected, nothing is done here.
 *
 * <p>A leader that is itself cut off blames nobody: without a majority it does not lead for long enough. The time that
 * it stood still itself does not count.
 */
final class ManagerWatch implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ManagerWatch.class);
    private static final Duration INTERVAL = Duration.ofMillis(200);

    /** For how long a machine has been silent already when the log, or an election, says so. */
    private static final Duration NOTICED_AFTER = Duration.ofSeconds(1);

    /** A new leader has not yet missed anybody, whatever the log says. */
    private static final int PROBES_OF_NEW_LEADER = 10;

    private static final class Suspect {
        /** Probes since it was suspected. */
        private int probes;

        /** For how long it was probed without an answer. */
        private long silentNanos;

        private boolean answered;

        /** Whether its machine is there, and only the manager is not, as when that is started again. */
        private boolean refused;
    }

    private final ManagerPorts ports;
    private final CommandRouter router;
    private final Supplier<Duration> silenceMax;
    private final Map<String, Suspect> suspects = new LinkedHashMap<>();
    private @Nullable String formerLeader;
    private boolean leads;
    private boolean looking;
    private long lookedNanos;
    private boolean closed;

    /**
     * Makes it.
     *
     * @param silenceMax how long nothing may be heard of a machine
     */
    ManagerWatch(ManagerPorts ports, CommandRouter router, Supplier<Duration> silenceMax) {
        this.ports = ports;
        this.router = router;
        this.silenceMax = silenceMax;
    }

    /** Takes note of who leads. Called by the consensus. */
    synchronized void leadershipChanged(Leadership leadership) {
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

    /** Called by the consensus when the members may be others than before, or heard from no longer. */
    synchronized void check() {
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
        if (isThoughtToLive(nodeId) && suspects.putIfAbsent(nodeId, new Suspect()) == null && !looking) {
            looking = true;
            lookedNanos = ports.ticker().nanoTime();
            lookAfter(Duration.ZERO);
        }
    }

    private boolean isThoughtToLive(String nodeId) {
        Node node = ports.store().state().nodes().get(nodeId);
        return node != null && node.getStatus().getState() != NodeStatus.State.DOWN;
    }

    private void lookAfter(Duration delay) {
        try {
            var _ = ports.executor().schedule(this::look, delay.toNanos(), TimeUnit.NANOSECONDS);
        } catch (RejectedExecutionException e) {
            LOG.debug("stopping: managers are watched no longer");
        }
    }

    private void look() {
        List<String> lost = new ArrayList<>();
        synchronized (this) {
            long now = ports.ticker().nanoTime();
            long passed = Math.min(now - lookedNanos, 2 * INTERVAL.toNanos());
            lookedNanos = now;
            Map<String, Member> members = new LinkedHashMap<>();
            ports.consensus().members().forEach(member -> members.put(member.nodeId(), member));
            suspects.entrySet().removeIf(each -> {
                Member member = members.get(each.getKey());
                Suspect suspect = each.getValue();
                if (member == null || !isThoughtToLive(each.getKey()) || isCleared(suspect, member)) {
                    return true;
                }
                if (isLost(suspect, passed)) {
                    lost.add(each.getKey());
                    return true;
                }
                probe(suspect, member.address());
                return false;
            });
            looking = !suspects.isEmpty() && !closed;
            if (looking) {
                lookAfter(INTERVAL);
            }
        }
        lost.forEach(this::report);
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

    /** Says in place of a manager what it cannot say: that it lost its own node. */
    private void report(String managerId) {
        LOG.info("manager {} is silent", managerId);
        var _ = router.execute(Command.newBuilder()
                .setRequestId(ports.ids().nextId())
                .setReportSessions(
                        ReportSessions.newBuilder().setManagerId(managerId).addLostNodeIds(managerId))
                .build());
    }

    @Override
    public synchronized void close() {
        closed = true;
        suspects.clear();
    }
}
