package io.skep.api.remote;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.api.FakeCluster;
import io.skep.api.FakeNode;
import io.skep.builder.buildkit.remote.BuildNodes.BuildNode;
import io.skep.certs.swarm.RootCertificateAuthority;
import io.skep.image.oci.OciPlatform;
import io.skep.store.Kind;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec;
import io.skep.wire.NodeStatus;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Tests the selection of build nodes for a platform. */
class ClusterBuildNodesTest {
    private final FakeNode self = new FakeNode();

    private static Node node(String name, String machine) {
        Node.Builder node =
                Node.newBuilder().setId(name).setStatus(NodeStatus.newBuilder().setState(NodeStatus.State.READY));
        node.getDescriptionBuilder().setHostname(name).getEngineBuilder().putLabels("io.skep.version", "1");
        node.getDescriptionBuilder().getPlatformBuilder().setOs("linux").setArchitecture(machine);
        return node.build();
    }

    private List<String> having(String... platforms) {
        return new ClusterBuildNodes(self)
                .supporting(Stream.of(platforms).map(OciPlatform::parse).toList()).stream()
                        .map(BuildNode::name)
                        .toList();
    }

    @Test
    void selectsMatchingNodesBestFirst() throws Exception {
        assertThat(having("linux/arm64")).isEmpty();
        Node docker = node("docker", "aarch64");
        Node down = node("down", "aarch64");
        Node drained = node("drained", "aarch64");
        List<Node> nodes = List.of(
                node("pi4", "aarch64"),
                node("pi2", "armv7l"),
                node("pi1", "armv6l"),
                node("risc", "riscv64"),
                docker.toBuilder()
                        .setDescription(docker.getDescription().toBuilder().clearEngine())
                        .build(),
                down.toBuilder()
                        .setStatus(NodeStatus.newBuilder().setState(NodeStatus.State.DOWN))
                        .build(),
                drained.toBuilder()
                        .setSpec(NodeSpec.newBuilder().setAvailability(NodeSpec.Availability.DRAIN))
                        .build());
        try (FakeCluster cluster =
                FakeCluster.start(RootCertificateAuthority.create(Instant.now()).certificatePem())) {
            cluster.submit(transaction -> nodes.forEach(node -> transaction.put(Kind.NODE, node)));
            self.cluster = cluster;

            assertThat(having("linux/arm64")).containsExactly("pi4");
            // A 64-bit node qualifies too, but ranks below an exact match.
            assertThat(having("linux/arm/v7")).containsExactly("pi2", "pi4");
            assertThat(having("linux/arm/v6")).containsExactly("pi1", "pi2", "pi4");
            assertThat(having("linux/arm64", "linux/arm/v7")).containsExactly("pi4");
            assertThat(having("linux/arm64", "linux/amd64")).isEmpty();
            assertThat(new ClusterBuildNodes(self).platforms())
                    .map(OciPlatform::toString)
                    .containsExactly(
                            "linux/386",
                            "linux/amd64",
                            "linux/arm/v5",
                            "linux/arm/v6",
                            "linux/arm/v7",
                            "linux/arm/v8",
                            "linux/arm64",
                            "linux/riscv64");
        }
    }
}
