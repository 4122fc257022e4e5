package io.skep.registry;

import static io.skep.registry.InMemoryCluster.response;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.skep.image.RegistryStore.BlobRequest;
import io.skep.store.Kind;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeStatus;
import java.io.InputStream;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** This manager is m0; m1, m2 and m3 are its peers. */
@Timeout(30)
class RegistryPeersTest {
    private static final BlobRequest BLOB = new BlobRequest("app/web", "sha256:abc", 7);
    private static final Duration LONG = Duration.ofHours(1);

    private final InMemoryCluster cluster = new InMemoryCluster();
    private final RegistryPeers peers = new RegistryPeers(() -> "m0", () -> cluster);

    RegistryPeersTest() {
        List.of("m0", "m1", "m2", "m3").forEach(id -> cluster.addNode(id, NodeRole.MANAGER));
    }

    @Test
    void readsABlobFromTheFirstManagerThatHasIt() throws Exception {
        cluster.nodes.put("m2", _ -> response(404, ""));
        cluster.nodes.put("m3", _ -> response(200, "layer"));

        try (InputStream blob = peers.open(BLOB)) {
            assertThat(blob.readAllBytes()).asString().isEqualTo("layer");
        }

        assertThat(cluster.calls).endsWith("m3 GET /parts?image=localhost%2Fapp%2Fweb&digest=sha256%3Aabc&offset=7");
        assertThat(cluster.openCalls).hasValue(0);
    }

    @Test
    void aBlobThatIsCutOffFailsInsteadOfEnding() throws Exception {
        cluster.nodes.put("m1", _ -> response(200, "layer").subList(0, 2));

        try (InputStream blob = peers.open(BLOB)) {
            assertThatIOException().isThrownBy(blob::readAllBytes).withMessage("connection lost");
        }
    }

    @Test
    void asksOnlyOtherManagersThatAreReady() {
        cluster.addNode("worker", NodeRole.WORKER);
        cluster.put(
                Kind.NODE,
                cluster.addNode("m2", NodeRole.MANAGER)
                        .setStatus(NodeStatus.newBuilder().setState(NodeStatus.State.DOWN))
                        .build());

        assertThatIOException()
                .isThrownBy(() -> peers.open(BLOB))
                .withMessageEndingWith("not found on any reachable manager");
        assertThat(cluster.calls).map(call -> call.substring(0, 2)).containsExactly("m1", "m3");
    }

    @Test
    void listsOnlyCompleteResponsesAsReplicas() throws Exception {
        cluster.nodes.put("m1", _ -> response(200, "a@1\nb@2").subList(0, 2));
        cluster.nodes.put("m2", _ -> response(500, "no engine"));
        cluster.nodes.put("m3", _ -> response(200, "a@1\nb@2"));

        assertThat(peers.manifestsOfOthers()).containsExactly(Set.of("a@1", "b@2"));
        assertThat(cluster.openCalls).hasValue(0);
    }

    @Test
    void replicationNeedsOneOtherManagerAndDoesNotAwaitTheRest() throws Exception {
        cluster.nodes.put("m1", _ -> response(500, "disk full"));
        assertThat(peers.replicate("app/web", "sha256:abc", LONG)).isFalse();

        Semaphore slow = new Semaphore(0);
        cluster.nodes.put("m2", _ -> {
            slow.acquireUninterruptibly();
            return response(200, "");
        });
        assertThat(peers.replicate("app/web", "sha256:abc", Duration.ZERO)).isFalse();

        cluster.nodes.put("m3", _ -> response(200, ""));
        assertThat(peers.replicate("app/web", "sha256:abc", LONG)).isTrue();
        assertThat(cluster.calls).contains("m3 POST /registry/copy?repository=app%2Fweb&digest=sha256%3Aabc");
        slow.release(2);
    }

    @Test
    void aWorkerHasNoPeers() throws Exception {
        RegistryPeers none = new RegistryPeers(() -> "worker", () -> null);

        assertThat(none.replicate("app/web", "sha256:abc", LONG)).isFalse();
        assertThat(none.manifestsOfOthers()).isEmpty();
        assertThatIOException().isThrownBy(() -> none.open(BLOB)).withMessage("this node is not a manager");
    }
}
