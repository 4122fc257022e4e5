package io.skep.control.cluster;

import static io.skep.control.ControlFixtures.ids;
import static io.skep.control.ControlFixtures.node;
import static io.skep.control.ControlFixtures.world;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.control.ReplicatedTestState;
import io.skep.control.TestLeader;
import io.skep.control.model.Nodes;
import io.skep.control.status.explain.ClusterConditions;
import io.skep.wire.Command;
import io.skep.wire.Node;
import io.skep.wire.NodeConditionReport;
import io.skep.wire.ReportSessions;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class GossipPresenceTest {
    private static final String ADDRESS = "192.168.7.2";

    private final ReplicatedTestState world = world(node("leader").build(), behindNat());
    private final TestLeader leader = new TestLeader(world, ids(1));
    private final GossipPresence presence = new GossipPresence();

    private static Node behindNat() {
        Node.Builder node = node("worker");
        node.getDescriptionBuilder().addHostAddresses(ADDRESS);
        return node.build();
    }

    private void sample(int times, String... members) {
        for (int i = 0; i < times; i++) {
            leader.run(Command.newBuilder()
                    .setReportSessions(ReportSessions.newBuilder()
                            .putAllMissingFromGossip(presence.sample(world.state(), "leader", Set.of(members)))));
        }
    }

    private Node worker() {
        return requireNonNull(world.state().nodes().get("worker"));
    }

    private List<String> conditions() {
        return ClusterConditions.of(world.state(), worker()).stream()
                .map(NodeConditionReport::getType)
                .toList();
    }

    @Test
    void aRestartRaisesNothing() {
        sample(GossipPresence.SCORE_MAX - 1);
        sample(GossipPresence.SCORE_MAX, ADDRESS);
        sample(GossipPresence.SCORE_MAX - 1);
        assertThat(conditions()).isEmpty();
    }

    @Test
    void aNodeThatGossipsFromAForwardedAddressIsPresent() {
        sample(GossipPresence.SCORE_MAX, "203.0.113.7");
        assertThat(conditions()).isEmpty();
    }

    @Test
    void aNodeThatIsMostlyMissingHasAConditionButStaysAvailable() {
        for (int round = 0; round < GossipPresence.SCORE_MAX; round++) {
            sample(4);
            sample(2, ADDRESS);
        }
        assertThat(conditions()).containsExactly("gossip");
        assertThat(Nodes.isAvailable(worker())).isTrue();

        sample(GossipPresence.SCORE_MAX, ADDRESS);
        assertThat(conditions()).isEmpty();
    }
}
