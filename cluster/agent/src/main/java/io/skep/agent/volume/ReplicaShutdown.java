package io.skep.agent.volume;

import io.skep.agent.exec.ReplicaDevice;
import io.skep.wire.ReplicaOrder;
import io.skep.wire.ReplicaOrder.Role;
import io.skep.wire.ReplicaPair;
import io.skep.wire.ReplicaPair.State;
import io.skep.wire.ReplicaReport;
import io.skep.wire.ReplicaReport.Event;
import java.io.IOException;
import java.time.Duration;

/**
 * Decides how long the shutdown of a host waits for one replica, so that the other node can take over afterwards. It
 * has no I/O and no clock of its own. Not thread-safe.
 *
 * <p>A primary waits for a standby that is catching up, as after its own reboot. A standby that leaves a primary
 * becomes outdated, so it lets one that is shutting down too go first. Each time is counted from the shutdown's start.
 */
public final class ReplicaShutdown {
    /** The longest of the waits. It covers the grace periods of the primary's containers. */
    public static final Duration WAIT_MAX = Duration.ofSeconds(90);

    private static final Duration CONNECT_WAIT = Duration.ofSeconds(30);

    /** Hosts on one UPS begin to shut down a few seconds apart. */
    private static final Duration NOTICE_WAIT = Duration.ofSeconds(5);

    private final ReplicaDevice device;
    private final ReplicaController.Leader leader;

    /** A leader that does not respond is probably shutting down too, and cannot pass on the primary's notice. */
    private boolean leaderResponds = true;

    public ReplicaShutdown(ReplicaDevice device, ReplicaController.Leader leader) {
        this.device = device;
        this.leader = leader;
    }

    /** Returns whether the controller may follow an order. A standby must not take over just before it is gone too. */
    public static boolean follows(ReplicaOrder order) {
        return order.getRole() == Role.PRIMARY || order.getPair().getState() != State.PROMOTING;
    }

    /** Returns whether the host's containers should keep running. On a primary, it also announces the shutdown. */
    public boolean delaysContainers(ReplicaOrder order, Duration elapsed) throws IOException {
        ReplicaPair pair = order.getPair();
        if (pair.getManual() || !pair.getStandbyEstablished()) {
            return false;
        } else if (order.getRole() == Role.STANDBY) {
            return servesPrimary(pair)
                    && !isAnnounced(pair)
                    && reachesLeader(pair, pair.getStandbyError())
                    && elapsed.compareTo(NOTICE_WAIT) < 0;
        }
        if (!isAnnounced(pair)) {
            var _ = send(pair, Event.STOPPING, pair.getPrimaryError());
        }
        Duration limit = switch (pair.getState()) {
            case ALONE -> pair.getStandbyError().isEmpty() ? CONNECT_WAIT : Duration.ZERO;
            case SYNCING -> WAIT_MAX;
            default -> Duration.ZERO;
        };
        return elapsed.compareTo(limit) < 0 && device.status().primary() && reachesLeader(pair, pair.getPrimaryError());
    }

    /** Returns whether the replica should stay up, although the host's containers have stopped. */
    public boolean delaysReplica(ReplicaOrder order, Duration elapsed) throws IOException {
        ReplicaPair pair = order.getPair();
        return order.getRole() == Role.STANDBY
                && !pair.getManual()
                && servesPrimary(pair)
                && elapsed.compareTo(isAnnounced(pair) ? WAIT_MAX : leaderResponds ? Duration.ZERO : CONNECT_WAIT) < 0;
    }

    private boolean servesPrimary(ReplicaPair pair) throws IOException {
        ReplicaDevice.Status status = device.status();
        return pair.getState() == State.IN_SYNC
                && status.link() == ReplicaDevice.Link.CONNECTED
                && status.peerPrimary();
    }

    private static boolean isAnnounced(ReplicaPair pair) {
        return pair.getStoppingEpoch() == pair.getEpoch();
    }

    private boolean reachesLeader(ReplicaPair pair, String error) {
        leaderResponds = send(pair, Event.NONE, error);
        return leaderResponds;
    }

    private boolean send(ReplicaPair pair, Event event, String error) {
        return leader.accepts(
                ReplicaReport.newBuilder()
                        .setEvent(event)
                        .setEpoch(pair.getEpoch())
                        .build(),
                error);
    }
}
