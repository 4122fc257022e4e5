package io.skep.provision.recover;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.backup.file.StateBackup;
import io.skep.provision.recover.RecoveryRequest.Replacement;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Cluster;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeStatus;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The backup has the manager oak, and the workers elm and ash. */
final class RecoveryPlanTest {
    private static final Instant SAVED = Instant.parse("2027-01-02T03:00:00Z");

    private final Transaction state = new Transaction(ClusterState.empty(), SAVED);
    private boolean rehearsal;

    @BeforeEach
    void createCluster() {
        state.put(Kind.CLUSTER, Cluster.newBuilder().setId("cluster").build());
        addNode("oak", NodeRole.MANAGER);
        addNode("elm", NodeRole.WORKER);
        addNode("ash", NodeRole.WORKER);
    }

    private void addNode(String name, NodeRole role) {
        Node.Builder node = Node.newBuilder().setId(name + "-id").setRole(role);
        node.getStatusBuilder().setState(NodeStatus.State.READY);
        node.getDescriptionBuilder().setHostname(name);
        state.put(Kind.NODE, node.build());
    }

    private RecoveryPlan plan(String hostname, Replacement... replacements) throws IOException {
        return new RecoveryPlan(
                StateBackup.of(state.state(), "oak-id", true, SAVED),
                hostname,
                "",
                new RecoveryRequest(
                        List.of(),
                        List.of(replacements),
                        null,
                        rehearsal,
                        new RecoveryRequest.Addresses("", "", ""),
                        new RecoveryRequest.Timeouts(Duration.ZERO, Duration.ZERO, Duration.ZERO)));
    }

    @Test
    void aMachineReplacesItsNamesakeOrElseTheOnlyManager() throws IOException {
        assertThat(plan("elm").replacements("self")).isEqualTo(Map.of("elm-id", "self"));
        assertThat(plan("new").replacements("self")).isEqualTo(Map.of("oak-id", "self"));

        addNode("fir", NodeRole.MANAGER);
        assertThatThrownBy(() -> plan("new")).hasMessageContainingAll("--replace", "ash, elm, fir, oak");
    }

    @Test
    void aLostNodeWithoutASuccessorTakesThePlaceOfTheDefault() throws IOException {
        assertThat(plan("oak", new Replacement("elm", null)).replacements("self"))
                .isEqualTo(Map.of("elm-id", "self"));
    }

    @Test
    void namedSuccessorsAddToTheDefault() throws IOException {
        RecoveryPlan plan = plan("oak", new Replacement("elm", "oak"), new Replacement("ash-id", "yew"));

        assertThat(plan.replacements("self")).isEqualTo(Map.of("oak-id", "self", "elm-id", "self", "ash-id", "yew"));
        assertThat(plan.lostNodes()).extracting(Node::getId).containsExactly("oak-id", "elm-id");
    }

    @Test
    void theClusterDoesNotWaitForAReplacedWorker() throws IOException {
        assertThat(plan("oak", new Replacement("elm", "yew"))
                        .backup()
                        .state()
                        .nodes()
                        .values())
                .filteredOn(node -> node.getStatus().getState() == NodeStatus.State.DOWN)
                .extracting(Node::getId)
                .containsExactly("elm-id");
    }

    @Test
    void aRehearsalReplacesAllNodesThatHaveNoOtherSuccessor() throws IOException {
        rehearsal = true;

        assertThat(plan("spare", new Replacement("ash", "yew")).replacements("self"))
                .isEqualTo(Map.of("oak-id", "self", "elm-id", "self", "ash-id", "yew"));
    }

    @Test
    void rejectsAnUnknownNodeAndOneThatIsNamedTwice() {
        assertThatThrownBy(() -> plan("oak", new Replacement("fir", "oak"))).hasMessageContaining("--replace fir");
        assertThatThrownBy(() -> plan("oak", new Replacement("elm", "oak"), new Replacement("elm", "yew")))
                .hasMessageContaining("--replace elm");
    }
}
