package io.skep.control.data.verdict;

import static io.skep.control.data.replica.ReplicatedCluster.manager;
import static io.skep.control.data.replica.ReplicatedCluster.worker;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.balance.LossForecast;
import io.skep.control.data.replica.ReplicatedCluster;
import io.skep.store.Kind;
import io.skep.wire.Mount;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.NodeStatus;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/** All services start on node a. */
final class LossPreviewTest {
    private ReplicatedCluster nodes = new ReplicatedCluster(manager("a"), manager("b"), manager("c"));

    @Test
    void saysWhatEachServiceDoesAndHowToChangeThat() {
        nodes.deploy("db", "replicated", "data");
        nodes.deploy("files", "pinned", "uploads");
        nodes.deploy("logs", "");
        nodes.update(
                "logs",
                spec -> spec.getTaskBuilder()
                        .getContainerBuilder()
                        .addMountsBuilder()
                        .setType(Mount.Type.BIND)
                        .setSource("/srv/logs")
                        .setTarget("/logs"));
        nodes.deploy("web", "");
        nodes.update("web", spec -> spec.getReplicatedBuilder().setReplicas(3));
        nodes.settle();
        assertThat(outcomes("a"))
                .containsSubsequence(
                        "files WAITS: volume uploads is only on this node; skep app protect shop",
                        "db RETURNS: on host-b, with its data; ",
                        "web STAYS_UP: 2 tasks run on other nodes; ");
        String node = nodes.nodesOf("logs").getFirst();
        assertThat(outcomes(node))
                .anyMatch(line -> line.matches("logs RETURNS_WITHOUT_DATA: on host-., but /srv/logs stays behind; .+"));
        assertThat(outcomes("b"))
                .contains("db STAYS_UP: volume data loses its standby; writes stall for some seconds; ");
    }

    @Test
    void aSecondLossCostsTheQuorum() {
        nodes.deploy("db", "replicated", "data");
        nodes.settle();
        assertThat(preview("a").keepsQuorum()).isTrue();
        nodes.cluster.setNodeState("c", NodeStatus.State.DOWN);
        assertThat(preview("a").keepsQuorum()).isFalse();
        assertThat(outcomes("a")).singleElement().asString().startsWith("db WAITS: the cluster would have no quorum");
        assertThat(outcomes("b")).singleElement().asString().contains("db WAITS", "writes stall without a quorum");
    }

    @Test
    void aVolumeWithOneCurrentCopyWaits() {
        nodes.deploy("db", "replicated", "data");
        nodes.settle();
        nodes.cluster.setNodeState("b", NodeStatus.State.DOWN);
        nodes.settle();
        assertThat(outcomes("a")).containsExactly("db WAITS: volume data: standby host-b is down; ");
    }

    @Test
    void twoNodesSurviveOnlyTheLossOfTheStandby() {
        nodes = new ReplicatedCluster(worker("a"), manager("b"));
        nodes.deploy("db", "replicated", "data");
        nodes.settle();
        assertThat(outcomes("a")).singleElement().asString().contains("db WAITS", "needs three managers");
        assertThat(outcomes("b")).containsExactly("db STAYS_UP: volume data loses its standby; ");
    }

    @Test
    void aStandbyNeedsTheMemoryForAllItsVolumes() {
        nodes.cluster.setAvailability("c", Availability.PAUSE);
        nodes.cluster.node(
                "b", node -> node.getDescriptionBuilder().getResourcesBuilder().setMemoryBytes(4L << 30));
        for (String name : List.of("one", "two")) {
            nodes.deploy(name, "replicated", name);
            nodes.update(
                    name,
                    spec -> spec.getTaskBuilder()
                            .getResourcesBuilder()
                            .getReservationsBuilder()
                            .setMemoryBytes(3L << 30));
        }
        nodes.settle();
        assertThat(outcomes("a")).hasSize(2).endsWith("one RETURNS: on host-b, with its data; ");
        assertThat(outcomes("a").getFirst())
                .contains("two WAITS", "insufficient resources", "free resources on host-b");
    }

    @Test
    void theFloatingAddressNeedsAManagerButNoQuorum() {
        assertThat(preview("a").keepsAddress()).isFalse();
        nodes.cluster.change(transaction -> transaction.put(
                Kind.CLUSTER,
                Objects.requireNonNull(transaction.state().cluster()).toBuilder()
                        .setFloatingAddress("192.0.2.10")
                        .build()));
        nodes.cluster.setNodeState("c", NodeStatus.State.DOWN);
        assertThat(preview("a").keepsAddress()).isTrue();
        nodes.cluster.setAvailability("b", Availability.DRAIN);
        assertThat(preview("a").keepsAddress()).isFalse();
    }

    private LossForecast.Node preview(String node) {
        return LossPreview.of(nodes.cluster.state(), nodes.cluster.node(node), nodes.cluster.world.now());
    }

    private List<String> outcomes(String node) {
        return preview(node).services().stream()
                .map(each -> each.service() + " " + each.outcome() + ": " + each.reason() + "; " + each.fix())
                .toList();
    }
}
