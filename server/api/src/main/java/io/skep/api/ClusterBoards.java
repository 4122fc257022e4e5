package io.skep.api;

import com.google.protobuf.UnsafeByteOperations;
import io.skep.build.kit.Boards;
import io.skep.control.CommandException;
import io.skep.control.SkepNodes;
import io.skep.image.oci.Platform;
import io.skep.manager.ClusterAccess;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.NodeAnswer;
import io.skep.wire.NodeCallHeader;
import io.skep.wire.NodeRequest;
import io.skep.wire.NodeSpec;
import io.skep.wire.NodeStatus;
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
final class ClusterBoards implements Boards {
    private final SwarmNode self;

    ClusterBoards(SwarmNode self) {
        this.self = self;
    }

    @Override
    public List<Board> having(Collection<Platform> platforms) {
        ClusterAccess cluster = self.cluster();
        if (cluster == null) {
            return List.of();
        }
        ClusterState state = cluster.local();
        return builders(state)
                .filter(node -> distance(node, platforms) != Platform.UNUSABLE)
                .sorted(Comparator.<Node>comparingInt(node -> distance(node, platforms))
                        .thenComparingInt(
                                node -> state.tasksOfNode(node.getId()).size())
                        .thenComparing(Node::getId))
                .<Board>map(node -> new ClusterBoard(cluster, node))
                .toList();
    }

    @Override
    public List<Platform> platforms() {
        ClusterAccess cluster = self.cluster();
        return cluster == null
                ? List.of()
                : builders(cluster.local())
                        .flatMap(node -> platform(node).runnable().stream())
                        .distinct()
                        .sorted(Comparator.comparing(Platform::toString))
                        .toList();
    }

    private Stream<Node> builders(ClusterState state) {
        String own = self.status().nodeId();
        return state.nodes().values().stream()
                .filter(node -> !node.getId().equals(own)
                        && node.getStatus().getState() == NodeStatus.State.READY
                        && node.getSpec().getAvailability() == NodeSpec.Availability.ACTIVE
                        && SkepNodes.isSkep(node));
    }

    private static Platform platform(Node node) {
        String machine = node.getDescription().getPlatform().getArchitecture();
        return new Platform(
                node.getDescription().getPlatform().getOs(),
                machine.startsWith("armv") ? "arm" : machine,
                machine.startsWith("armv") ? machine.substring("arm".length(), "armv7".length()) : "");
    }

    /** Says how well a node runs programs of all platforms: as well as of the worst. */
    private static int distance(Node node, Collection<Platform> platforms) {
        Platform own = platform(node);
        return platforms.stream()
                .mapToInt(each -> own.distance(each, true))
                .max()
                .orElse(0);
    }

    private record ClusterBoard(ClusterAccess cluster, Node node) implements Board {
        @Override
        public String name() {
            return Lookup.nodeName(node);
        }

        @Override
        public Connection open(String path, Map<String, String> headers) throws IOException, InterruptedException {
            NodeRequest.Builder head = NodeRequest.newBuilder()
                    .setNodeId(node.getId())
                    .setMethod("POST")
                    .setUri(path);
            headers.forEach((name, value) ->
                    head.addHeaders(NodeCallHeader.newBuilder().setName(name).setValue(value)));
            NodeMessages<NodeRequest, NodeAnswer> messages;
            try {
                messages = new NodeMessages<>(cluster.callNode(head.build()));
            } catch (CommandException e) {
                throw new IOException(String.valueOf(e.getMessage()), e);
            }
            boolean begun = false;
            try {
                messages.write(NodeRequest.newBuilder().setEnd(true).build());
                NodeAnswer first = messages.read();
                if (first == null || first.getStatus() != 101) {
                    throw new IOException(
                            first == null || first.getStatus() == 404
                                    ? "its Skep version does not support remote builds"
                                    : "it has no container engine");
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

    private record NodeConnection(NodeMessages<NodeRequest, NodeAnswer> messages) implements Connection {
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
            for (int from = 0; from < bytes.length; from += NodeMessages.PIECE_BYTES_MAX) {
                int length = Math.min(NodeMessages.PIECE_BYTES_MAX, bytes.length - from);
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
