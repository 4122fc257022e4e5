package io.skep.node;

import io.grpc.Status;
import io.skep.common.NodeCondition;
import io.skep.common.NodeConditions;
import io.skep.manager.Manager;
import io.skep.wire.Peer;
import java.net.SocketException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Raises and clears the conditions about a swarm node's address, identity, clock skew and manager. Thread-safe. */
final class NodeHealth {
    private static final String MANAGERS = "managers";

    /** Longer than an election or the restart of a manager takes. */
    private static final Duration UNREACHABLE_GRACE_PERIOD = Duration.ofSeconds(15);

    private final NodeConditions conditions;
    private final long startNanos = System.nanoTime();
    private volatile boolean connected;
    private volatile String duplicate = "";
    private volatile boolean unreachable;
    private volatile long reachedNanos = System.nanoTime();
    private boolean closed;

    NodeHealth(NodeConditions conditions) {
        this.conditions = conditions;
    }

    void registered() {
        connected = true;
        unreachable = false;
        duplicate = "";
    }

    void disconnected(Status status) {
        connected = false;
        boolean failedToConnect =
                status.getCause() instanceof SocketException || status.getCode() == Status.Code.DEADLINE_EXCEEDED;
        if (!unreachable) {
            reachedNanos = System.nanoTime();
        }
        unreachable = failedToConnect;
        if (status.getCode() == Status.Code.ALREADY_EXISTS) {
            String text = String.valueOf(status.getDescription());
            duplicate = text.substring(Math.max(0, text.indexOf("duplicate node identity")));
        }
    }

    boolean isConnected() {
        return connected;
    }

    /** Why the managers reject this host as a copy of a node; empty if they do not. */
    String duplicate() {
        return duplicate;
    }

    /**
     * Brings the conditions up to date.
     *
     * @param agentSkew how far this node's clock is ahead of the manager that its agent talks to
     */
    synchronized void update(
            List<NodeCondition> lostAddresses, @Nullable Manager manager, List<Peer> known, Duration agentSkew) {
        if (closed) {
            return;
        }
        List<NodeCondition> addresses = new ArrayList<>(lostAddresses);
        List<NodeCondition> duplicates = new ArrayList<>();
        if (manager != null) {
            duplicates.addAll(manager.duplicateNodes());
        }
        if (!duplicate.isEmpty()) {
            duplicates.add(
                    new NodeCondition(
                            NodeCondition.Type.DUPLICATE_IDENTITY,
                            "",
                            duplicate,
                            "if this host is the copy, leave the swarm and join again as a new node:\ndocker swarm leave --force"));
        }
        if (manager == null
                && !connected
                && known.isEmpty()
                && System.nanoTime() - startNanos > UNREACHABLE_GRACE_PERIOD.toNanos()) {
            addresses.add(new NodeCondition(
                    NodeCondition.Type.ADDRESS,
                    MANAGERS,
                    "no manager's address is known, because swarm/state.json is empty or damaged",
                    "list a manager's address under \"swarm-managers\" in daemon.json and restart skepd"));
        } else if (unreachable && System.nanoTime() - reachedNanos > UNREACHABLE_GRACE_PERIOD.toNanos()) {
            if (manager == null) {
                String tried =
                        known.stream().map(Peer::getAddr).distinct().sorted().collect(Collectors.joining(", "));
                addresses.add(new NodeCondition(
                        NodeCondition.Type.ADDRESS,
                        MANAGERS,
                        "no manager is reachable at " + tried,
                        "start the managers; if their addresses have changed, " + Manager.ADDRESS_CHANGE_FIX));
            } else {
                manager.isolationAfterAddressChange()
                        .ifPresent(cause -> addresses.add(new NodeCondition(
                                NodeCondition.Type.ADDRESS,
                                MANAGERS,
                                "the swarm has no leader: this manager's " + cause,
                                Manager.ADDRESS_CHANGE_FIX)));
            }
        }
        conditions.replace(NodeCondition.Type.ADDRESS, addresses);
        conditions.replace(NodeCondition.Type.DUPLICATE_IDENTITY, duplicates);
        conditions.replace(NodeCondition.Type.MANAGER_FAILED, manager == null ? List.of() : failureOf(manager));
        updateSkew(manager == null ? agentSkew : manager.clockSkew());
    }

    private static List<NodeCondition> failureOf(Manager manager) {
        Optional<String> unwritable = manager.checkLog();
        if (unwritable.isPresent()) {
            return List.of(new NodeCondition(
                    NodeCondition.Type.MANAGER_FAILED,
                    "",
                    "this manager cannot write its Raft log, so it does not count toward the quorum: "
                            + unwritable.get(),
                    "free space on its disk or repair it, and the manager resumes automatically"));
        }
        return manager.failure().stream()
                .map(cause -> new NodeCondition(
                        NodeCondition.Type.MANAGER_FAILED,
                        "",
                        "this manager left the quorum after a fatal Raft error: " + cause,
                        "restart the daemon on this node:\nsystemctl restart skepd"))
                .toList();
    }

    private void updateSkew(Duration skew) {
        if (skew.abs().compareTo(TrustedClock.TOLERANCE) <= 0) {
            conditions.clear(NodeCondition.Type.CLOCK_SKEW, MANAGERS);
            return;
        }
        conditions.raise(new NodeCondition(
                NodeCondition.Type.CLOCK_SKEW,
                MANAGERS,
                "this node's clock is " + roughly(skew.abs()) + (skew.isNegative() ? " behind" : " ahead of")
                        + " the managers' clock",
                "set the clock that is wrong, or enable NTP on all nodes:\ntimedatectl set-ntp true"));
    }

    /** Rounded to the nearest unit, so that the jitter of a measurement does not change the message. */
    private static String roughly(Duration skew) {
        if (skew.toHours() >= 36) {
            return "about " + skew.plusHours(12).toDays() + " days";
        }
        return skew.toMinutes() >= 100 ? "about " + skew.plusMinutes(30).toHours() + " hours" : "more than a minute";
    }

    /** Clears the conditions, because the node has stopped or left its swarm. */
    synchronized void close() {
        closed = true;
        conditions.clear(NodeCondition.Type.CLOCK_SKEW, MANAGERS);
        conditions.replace(NodeCondition.Type.ADDRESS, List.of());
        conditions.replace(NodeCondition.Type.DUPLICATE_IDENTITY, List.of());
        conditions.replace(NodeCondition.Type.MANAGER_FAILED, List.of());
    }
}
