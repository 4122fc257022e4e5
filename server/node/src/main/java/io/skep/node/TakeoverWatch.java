package io.skep.node;

import com.google.common.net.InetAddresses;
import io.skep.backup.file.StateBackup;
import io.skep.common.Times;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.manager.Manager;
import io.skep.node.SwarmAddresses.HostPort;
import io.skep.store.ClusterState;
import io.skep.wire.Cluster;
import io.skep.wire.Peer;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds out that another node has taken over from this manager, by asking the nodes that it has lost contact with. A
 * cluster whose nodes are all connected is asked nothing, except just after the manager's start.
 */
final class TakeoverWatch {
    private static final Logger LOG = LoggerFactory.getLogger(TakeoverWatch.class);
    private static final Duration PERIOD = Duration.ofSeconds(5);

    /** After a boot, the old tasks are about to start, and the state still says that all nodes are ready. */
    private static final Duration FIRST_PERIOD = Duration.ofMillis(500);

    private static final int FIRST_ROUNDS = 6;
    private static final int ADDRESSES_PER_ROUND = 8;
    private static final int MANAGER_PORT = 2377;

    /**
     * The manager that has taken over.
     *
     * @param removed whether it has also removed this node
     * @param ownState the last state of this manager
     */
    record Successor(Peer manager, boolean removed, StateBackup ownState) {}

    private final RoleReconciler role;
    private final ManagerBackups backups;
    private final ManagerSurvey survey;
    private final NodeThreads threads;

    TakeoverWatch(RoleReconciler role, ManagerBackups backups, ManagerSurvey survey, NodeThreads threads) {
        this.role = role;
        this.backups = backups;
        this.survey = survey;
        this.threads = threads;
    }

    /** Calls the listener on a thread that outlives the node's own, because it stops those. */
    void run(ReplacementAnswer answer, Consumer<Successor> listener) throws InterruptedException {
        var _ = role.awaitManager(RunningNode.COMMAND_TIMEOUT.toNanos());
        long round = 0;
        do {
            Manager manager = role.manager();
            // Before that, the state may lack the node that has taken over.
            boolean knowsNodes = role.managerReady() || round >= FIRST_ROUNDS;
            Successor successor = manager == null ? null : find(manager, round);
            if (successor != null) {
                answer.replacedByNode();
                Thread.ofVirtual().name("node-yield").start(() -> listener.accept(successor));
                return;
            } else if (manager != null && knowsNodes) {
                answer.nodesAsked();
            }
        } while (!threads.awaitStop(++round < FIRST_ROUNDS ? FIRST_PERIOD : PERIOD));
    }

    private @Nullable Successor find(Manager manager, long round) throws InterruptedException {
        ClusterState state = manager.localState();
        Cluster cluster = state.cluster();
        if (cluster != null && cluster.getRehearsal()) {
            return null;
        }
        List<String> addresses = new ArrayList<>(addresses(manager, state, round < FIRST_ROUNDS));
        if (addresses.size() > ADDRESSES_PER_ROUND) {
            Collections.rotate(addresses, (int) (-round * ADDRESSES_PER_ROUND % addresses.size()));
            addresses = addresses.subList(0, ADDRESSES_PER_ROUND);
        }
        for (ManagerSurvey.Answer answer : survey.ask(addresses)) {
            try {
                if (supersedes(answer, cluster)) {
                    // Without a quorum, the state is only that of the last snapshot.
                    StateBackup own = backups.take(manager);
                    if (supersedes(answer, own.cluster())) {
                        return new Successor(answer.manager(), answer.response().getRemoved(), own);
                    }
                }
            } catch (IOException e) {
                LOG.debug("swarm: failed to compare the state with that of {}: {}", answer.manager(), e.getMessage());
            }
        }
        return null;
    }

    private Set<String> addresses(Manager manager, ClusterState state, boolean starting) {
        boolean hasLeader = manager.leadership().leaderId() != null;
        Set<String> addresses = new LinkedHashSet<>();
        state.nodes().values().stream()
                .filter(node -> (starting || !hasLeader || !Nodes.isReady(node))
                        && !node.getId().equals(manager.nodeId())
                        && NodeCapabilities.isSkep(node))
                .map(node -> node.getStatus().getAddr())
                .filter(InetAddresses::isInetAddress)
                .forEach(host -> addresses.add(new HostPort(InetAddresses.forString(host), MANAGER_PORT).toString()));
        if (!hasLeader || !addresses.isEmpty()) {
            addresses.addAll(survey.knownAddresses());
        }
        return addresses;
    }

    /** A node that this manager's cluster has removed is not believed. */
    static boolean supersedes(ManagerSurvey.Answer answer, @Nullable Cluster own) {
        if (own == null || !answer.response().hasTakeover()) {
            return answer.response().hasTakeover();
        }
        return !own.containsBlacklistedCertificates(answer.manager().getNodeId())
                && Times.of(answer.response().getTakeover().getAt())
                        .isAfter(Times.of(own.getTakeover().getAt()));
    }
}
