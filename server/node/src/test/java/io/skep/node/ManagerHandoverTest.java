package io.skep.node;

import static io.skep.node.TestNodes.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.skep.backup.file.StateBackup;
import io.skep.backup.file.age.AgeFile;
import io.skep.backup.file.age.AgePrivateKey;
import io.skep.backup.state.RestoredCluster;
import io.skep.certs.swarm.UnlockKey;
import io.skep.control.model.Nodes;
import io.skep.store.ClusterState;
import io.skep.wire.BlacklistedCertificate;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.NodeRole;
import io.skep.wire.Peer;
import io.skep.wire.ShareState;
import io.skep.wire.SharedStateKey;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class ManagerHandoverTest {
    @TempDir
    Path root;

    private TestNodes hosts;

    @BeforeEach
    void createHosts() throws IOException {
        hosts = new TestNodes(root);
    }

    @AfterEach
    void stopHosts() {
        hosts.close();
    }

    @Test
    void twoOfThreeManagersYieldAlthoughTheyHaveAQuorum() throws Exception {
        hosts.formManagers(3);
        await("all vote", () -> hosts.voters(3) == 3);
        String survivor = hosts.node(3).status().nodeId();
        StateBackup state = hosts.node(3).backUp();
        assertThatThrownBy(() -> hosts.node(3).survivor().takeOver(state, ""))
                .hasMessageContaining("the cluster still runs");
        List.of(1, 2, 3).forEach(hosts::stop);

        hosts.start(3);
        hosts.node(3).survivor().takeOver(hosts.node(3).backUp(), "");
        assertThat(hosts.node(3).status().nodeId()).isEqualTo(survivor);
        hosts.stop(3);
        hosts.start(1);
        hosts.start(2);
        await("the old cluster has a leader", () -> hosts.tryRead(1).cluster() != null);
        hosts.start(3);

        awaitWorker(3, 1);
        awaitWorker(3, 2);
        assertThat(hosts.cluster(3).members()).hasSize(1);
    }

    @Test
    void aWorkerTakesOverALockedClusterWithItsCopyOfTheState() throws Exception {
        hosts.start(1);
        hosts.init(1, true);
        UnlockKey unlockKey = Objects.requireNonNull(ClusterBootstrap.unlockKeyOf(hosts.clusterObject(1)));
        hosts.start(2);
        hosts.join(2, 1, hosts.tokens(1).getWorker());
        hosts.node(2).survivor().refreshSharedState();
        assertThat(hosts.node(2).survivor().sharedState()).isNull();

        AgePrivateKey key = AgePrivateKey.generate();
        hosts.execute(
                1,
                Command.newBuilder()
                        .setShareState(ShareState.newBuilder()
                                .addNodeIds(hosts.node(2).status().nodeId())
                                .setKey(SharedStateKey.newBuilder()
                                        .setRecipient(key.publicKey().text())
                                        .setLockedIdentity(ByteString.copyFromUtf8("opaque")))));
        await(
                "the worker has a copy",
                () -> Files.exists(hosts.swarmDirectory(2).resolve("shared-state")));
        hosts.stop(1);
        hosts.stop(2);
        hosts.start(2);
        byte[] content = new AgeFile(
                        Objects.requireNonNull(hosts.node(2).survivor().sharedState())
                                .getContent()
                                .toByteArray())
                .decrypt(List.of(key));
        hosts.node(2).survivor().takeOver(StateBackup.decode(new ByteArrayInputStream(content)), "");

        hosts.stop(2);
        assertThat(hosts.start(2).status().state()).isEqualTo(SwarmNode.LocalState.LOCKED);
        hosts.node(2).unlock(unlockKey.text());
        // On loopback, the old manager knows the worker under another address.
        hosts.start(1, new String[] {hosts.address(2)});
        hosts.node(1).unlock(unlockKey.text());
        awaitWorker(2, 1);
        hosts.stop(1);
        assertThat(hosts.start(1).status().state()).isNotEqualTo(SwarmNode.LocalState.LOCKED);
    }

    @Test
    void ofTwoTakeoversTheLaterWins() throws Exception {
        hosts.formManagers(2);
        await("both vote", () -> hosts.voters(2) == 2);
        List.of(1, 2).forEach(hosts::stop);
        for (int host : List.of(2, 1)) {
            hosts.start(host);
            hosts.node(host).survivor().takeOver(hosts.node(host).backUp(), "");
            hosts.stop(host);
        }

        hosts.start(1);
        hosts.start(2, new String[] {hosts.address(1)});

        awaitWorker(1, 2);
    }

    @Test
    void aManagerYieldsNeitherToItsOwnTakeoverNorToAClusterThatDoesNotKnowIt() throws Exception {
        hosts.formManagers(2);
        StateBackup before = hosts.node(1).backUp();
        String first = hosts.node(1).status().nodeId();
        String second = hosts.node(2).status().nodeId();
        ClusterState taken = RestoredCluster.takenOverBy(second, before, before.createdAt());

        assertThat(supersedes(taken, first, before.cluster())).isTrue();
        assertThat(supersedes(taken, first, Objects.requireNonNull(taken.cluster())))
                .isFalse();
        assertThat(supersedes(taken, "restored", before.cluster())).isFalse();
        Cluster removedSuccessor = before.cluster().toBuilder()
                .putBlacklistedCertificates(second, BlacklistedCertificate.getDefaultInstance())
                .build();
        assertThat(supersedes(taken, first, removedSuccessor)).isFalse();
        // A clock that is behind does not undo the order.
        ClusterState again = RestoredCluster.takenOverBy(
                second,
                new StateBackup(before.header(), taken),
                before.createdAt().minus(Duration.ofDays(1)));
        assertThat(supersedes(again, first, Objects.requireNonNull(taken.cluster())))
                .isTrue();
    }

    private static boolean supersedes(ClusterState successor, String nodeId, Cluster own) {
        String successorId =
                Objects.requireNonNull(successor.cluster()).getTakeover().getManagerId();
        return TakeoverWatch.supersedes(
                new ManagerSurvey.Answer(
                        Peer.newBuilder().setNodeId(successorId).build(),
                        TakeoverService.describe(successor, nodeId).build()),
                own);
    }

    private void awaitWorker(int manager, int host) throws InterruptedException {
        await(
                "host " + host + " is a worker",
                () -> hosts.node(host).cluster() == null && Nodes.isReady(hosts.nodeObject(manager, host)));
        assertThat(hosts.nodeObject(manager, host).getRole()).isEqualTo(NodeRole.WORKER);
        assertThat(hosts.swarmDirectory(host).resolve("raft")).doesNotExist();
    }
}
