package io.skep.api.remote;

import com.google.protobuf.UnsafeByteOperations;
import io.skep.builder.buildkit.remote.BuildNodes;
import io.skep.control.model.CommandException;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.image.oci.OciPlatform;
import io.skep.manager.ClusterAccess;
import io.skep.manager.relay.NodeCallStream;
import io.skep.node.SwarmNode;
import io.skep.operations.ObjectLookup;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.NodeAnswer;
import io.skep.wire.NodeCallHeader;
import io.skep.wire.NodeRequest;
import io.skep.wire.NodeSpec;
import java.io.IOException;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The cluster nodes that can build for platforms this node cannot run. They are reached through node calls, like remote
 * containers.
 */
public final class ClusterBuildNodes implements BuildNodes {
    private final SwarmNode self;

    public ClusterBuildNodes(SwarmNode self) {
        this.self = self;
    }

    @Override
    public List<BuildNode> supporting(Collection<OciPlatform> platforms) {
        ClusterAccess cluster = self.cluster();
        if (cluster == null) {
            return List.of();
        }
        ClusterState state = cluster.localState();
        return builders(state)
                .filter(node -> distance(node, platforms) != OciPlatform.UNUSABLE)
                .sorted(Comparator.<Node>comparingInt(node -> distance(node, platforms))
                        .thenComparingInt(
                                node -> state.tasksOfNode(node.getId()).size())
                        .thenComparing(Node::getId))
                .<BuildNode>map(node -> new ClusterBuildNode(cluster, node))
                .toList();
    }

    @Override
    public List<OciPlatform> platforms() {
        ClusterAccess cluster = self.cluster();
        return cluster == null
                ? List.of()
                : builders(cluster.localState())
                        .flatMap(node -> platform(node).compatiblePlatforms().stream())
                        .distinct()
                        .sorted(Comparator.comparing(OciPlatform::toString))
                        .toList();
    }

    private Stream<Node> builders(ClusterState state) {
        String own = self.status().nodeId();
        return state.nodes().values().stream()
                .filter(node -> !node.getId().equals(own)
                        && Nodes.isReady(node)
                        && node.getSpec().getAvailability() == NodeSpec.Availability.ACTIVE
                        && NodeCapabilities.isSkep(node));
    }

    private static OciPlatform platform(Node node) {
        String machine = node.getDescription().getPlatform().getArchitecture();
        return new OciPlatform(
                node.getDescription().getPlatform().getOs(),
                machine.startsWith("armv") ? "arm" : machine,
                machine.startsWith("armv") ? machine.substring("arm".length(), "armv7".length()) : "");
    }

    /** Returns the largest distance between a node's platform and any of these platforms. */
    private static int distance(Node node, Collection<OciPlatform> platforms) {
        OciPlatform own = platform(node);
        return platforms.stream()
                .mapToInt(each -> own.distance(each, true))
                .max()
                .orElse(0);
    }

    private record ClusterBuildNode(ClusterAccess cluster, Node node) implements BuildNode {
        @Override
        public String name() {
            return ObjectLookup.nodeName(node);
        }

        @Override
        public Connection open(String path, Map<String, String> headers) throws IOException, InterruptedException {
            NodeRequest.Builder head = NodeRequest.newBuilder()
                    .setNodeId(node.getId())
                    .setMethod("POST")
                    .setUri(path);
            headers.forEach((name, value) ->
                    head.addHeaders(NodeCallHeader.newBuilder().setName(name).setValue(value)));
            NodeCallStream<NodeRequest, NodeAnswer> messages;
            try {
                messages = new NodeCallStream<>(cluster.callNode(head.build()));
            } catch (CommandException e) {
                throw new IOException(String.valueOf(e.getMessage()), e);
            }
            boolean begun = false;
            try {
                messages.write(NodeRequest.newBuilder().setEnd(true).build());
                NodeAnswer first = messages.read();
                if (first == null || first.getStatus() != 101) {
                    throw new IOException(
                            first == null ? "it has closed the connection" : "it has no container engine");
                }
                begun = true;
                return new NodeConnection(messages);
            } finally {
                if (!begun) {
                    messages.cancel();
                }
            }
        }
    }

    private record NodeConnection(NodeCallStream<NodeRequest, NodeAnswer> messages) implements Connection {
        @Override
        public byte @Nullable [] read() throws IOException, InterruptedException {
            NodeAnswer answer;
            do {
                answer = messages.read();
            } while (answer != null && !answer.getEnd() && answer.getData().isEmpty());
            return answer == null || answer.getEnd() ? null : answer.getData().toByteArray();
        }

        @Override
        public void write(byte[] bytes) throws IOException, InterruptedException {
            for (int from = 0; from < bytes.length; from += NodeCallStream.CHUNK_BYTES_MAX) {
                int length = Math.min(NodeCallStream.CHUNK_BYTES_MAX, bytes.length - from);
                messages.write(NodeRequest.newBuilder()
                        .setData(UnsafeByteOperations.unsafeWrap(bytes, from, length))
                        .build());
            }
        }

        @Override
        public void close() {
            messages.cancel();
        }
    }
}
