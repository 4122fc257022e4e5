package io.skep.daemon;

import io.skep.common.EngineException;
import io.skep.common.network.Subnet;
import io.skep.control.cluster.GossipAnnouncements;
import io.skep.control.cluster.GossipPresence;
import io.skep.control.model.CommandException;
import io.skep.engine.Engine;
import io.skep.manager.ClusterAccess;
import io.skep.manager.RandomIds;
import io.skep.node.SwarmNode;
import io.skep.store.ClusterState;
import io.skep.store.Consensus.Member;
import io.skep.wire.Command;
import io.skep.wire.Node;
import io.skep.wire.ReportSessions;
import io.skep.wire.UnannouncedTasks;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records, on the leader, which nodes and tasks are missing from gossip. A node behind NAT cannot tell that itself, and
 * a Docker Engine does not.
 */
final class GossipMonitor {
    static final Duration PERIOD = Duration.ofSeconds(5);

    private static final Logger LOG = LoggerFactory.getLogger(GossipMonitor.class);

    private final SwarmNode node;
    private final @Nullable Engine engine;
    private final GossipPresence presence = new GossipPresence();
    private final GossipAnnouncements announcements = new GossipAnnouncements();
    private final AtomicBoolean checking = new AtomicBoolean();

    GossipMonitor(SwarmNode node, @Nullable Engine engine) {
        this.node = node;
        this.engine = engine;
    }

    /** To be called every {@link #PERIOD}. Does not block. */
    void check() {
        ClusterAccess cluster = node.cluster();
        if (cluster != null && checking.compareAndSet(false, true)) {
            Thread.startVirtualThread(() -> {
                try {
                    report(cluster);
                } catch (CommandException | EngineException e) {
                    LOG.debug("gossip: failed to check for missing nodes, retrying: {}", e.getMessage());
                } finally {
                    checking.set(false);
                }
            });
        }
    }

    private void report(ClusterAccess cluster) {
        ClusterState state = cluster.localState();
        String selfId = node.status().nodeId();
        List<Member> managers = cluster.members();
        if (managers.stream().noneMatch(each -> each.leader() && each.nodeId().equals(selfId))) {
            presence.reset();
            announcements.reset();
            return;
        }
        Map<String, Boolean> changes = Optional.ofNullable(engine)
                .flatMap(running -> running.networks().cluster().probeTargets())
                .map(targets -> presence.sample(
                        state,
                        selfId,
                        targets.members().stream()
                                .map(member -> Subnet.text(member.address()))
                                .collect(Collectors.toSet())))
                .orElseGet(() -> cleared(state));
        Map<String, UnannouncedTasks> unannounced = announcements.sample(
                state,
                (network, address) ->
                        engine != null && engine.networks().cluster().isUnannounced(network, address));
        if (!changes.isEmpty() || !unannounced.isEmpty()) {
            cluster.execute(Command.newBuilder()
                    .setRequestId(new RandomIds().nextId())
                    .setReportSessions(ReportSessions.newBuilder()
                            .setManagerId(selfId)
                            .putAllMissingFromGossip(changes)
                            .putAllUnannounced(unannounced))
                    .build());
        }
    }

    /** Clears the previous leader's marks, because a leader that does not gossip would never see those nodes return. */
    private static Map<String, Boolean> cleared(ClusterState state) {
        return state.nodes().values().stream()
                .filter(each -> each.getStatus().getMissingFromGossip())
                .collect(Collectors.toMap(Node::getId, _ -> false));
    }
}
