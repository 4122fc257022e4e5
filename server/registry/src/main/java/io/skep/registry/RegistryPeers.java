package io.skep.registry;

import io.grpc.stub.BlockingClientCall;
import io.skep.control.model.CommandException;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.image.RegistryStore;
import io.skep.image.RegistryStore.BlobRequest;
import io.skep.manager.ClusterAccess;
import io.skep.manager.relay.NodeCallStream;
import io.skep.store.ClusterState;
import io.skep.store.Consensus.Member;
import io.skep.wire.Node;
import io.skep.wire.NodeAnswer;
import io.skep.wire.NodeRequest;
import java.io.IOException;
import java.io.InputStream;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A client for the other managers, each of which stores a full replica of the cluster registry. */
public final class RegistryPeers implements RegistryStore.Peers {
    private static final Logger LOG = LoggerFactory.getLogger(RegistryPeers.class);

    private final Supplier<String> ownNodeId;
    private final Supplier<@Nullable ClusterAccess> localManager;

    /**
     * Creates the client.
     *
     * @param localManager supplies null while this node is not a running manager
     */
    public RegistryPeers(Supplier<String> ownNodeId, Supplier<@Nullable ClusterAccess> localManager) {
        this.ownNodeId = ownNodeId;
        this.localManager = localManager;
    }

    private static String encoded(String text) {
        return URLEncoder.encode(text, StandardCharsets.UTF_8);
    }

    /** Returns the node IDs of the other managers that store images. */
    private List<String> others(ClusterAccess cluster) {
        String own = ownNodeId.get();
        ClusterState state = cluster.localState();
        return cluster.members().stream()
                .map(Member::nodeId)
                .filter(each -> !each.equals(own) && isReplica(state.nodes().get(each)))
                .toList();
    }

    /** Returns the names of the manifests of each other manager that responds. */
    public List<Set<String>> manifestsOfOthers() throws InterruptedException {
        ClusterAccess cluster = localManager.get();
        if (cluster == null) {
            return List.of();
        }
        List<Set<String>> all = new ArrayList<>();
        for (String nodeId : others(cluster)) {
            NodeCallStream<NodeRequest, NodeAnswer> answer = null;
            try {
                answer = call(cluster, nodeId, "GET", "/registry/manifests");
                NodeAnswer head = answer.read();
                if (head != null && head.getStatus() == 200) {
                    try (InputStream names = new PeerResponseStream(answer)) {
                        all.add(Set.of(new String(names.readAllBytes(), StandardCharsets.UTF_8).split("\n")));
                    }
                }
            } catch (CommandException | IOException e) {
                LOG.debug("registry: failed to list the manifests of a manager node.id={}: {}", nodeId, e.getMessage());
            } finally {
                if (answer != null) {
                    answer.cancel();
                }
            }
        }
        return all;
    }

    private static boolean isReplica(@Nullable Node node) {
        return node != null && Nodes.isReady(node) && NodeCapabilities.isSkep(node);
    }

    /** Sends a request without a body to a manager, and returns the response stream. */
    private static NodeCallStream<NodeRequest, NodeAnswer> call(
            ClusterAccess cluster, String nodeId, String method, String uri) throws IOException, InterruptedException {
        BlockingClientCall<NodeRequest, NodeAnswer> call = cluster.callNode(NodeRequest.newBuilder()
                .setNodeId(nodeId)
                .setMethod(method)
                .setUri(uri)
                .build());
        NodeCallStream<NodeRequest, NodeAnswer> messages = new NodeCallStream<>(call);
        messages.write(NodeRequest.newBuilder().setEnd(true).build());
        return messages;
    }

    @Override
    public InputStream open(BlobRequest part) throws IOException, InterruptedException {
        ClusterAccess cluster = localManager.get();
        if (cluster == null) {
            throw new IOException("this node is not a manager");
        }
        String uri = "/parts?image=" + encoded(RegistryStore.HOST + "/" + part.repository()) + "&digest="
                + encoded(part.digest()) + "&offset=" + part.offset();
        for (String nodeId : others(cluster)) {
            NodeCallStream<NodeRequest, NodeAnswer> answer = null;
            try {
                answer = call(cluster, nodeId, "GET", uri);
                NodeAnswer head = answer.read();
                if (head != null && head.getStatus() == 200) {
                    return new PeerResponseStream(answer);
                }
            } catch (CommandException | IOException e) {
                LOG.debug(
                        "registry: failed to request a blob from a manager node.id={} digest={}: {}",
                        nodeId,
                        part.digest(),
                        e.getMessage());
            }
            if (answer != null) {
                answer.cancel();
            }
        }
        throw new IOException(
                "blob " + part.digest() + " of " + part.repository() + " not found on any reachable manager");
    }

    /** The response body from another manager. */
    private static final class PeerResponseStream extends InputStream {
        private final NodeCallStream<NodeRequest, NodeAnswer> answer;
        private InputStream piece = InputStream.nullInputStream();
        private boolean ended;

        PeerResponseStream(NodeCallStream<NodeRequest, NodeAnswer> answer) {
            this.answer = answer;
        }

        @Override
        public int read() throws IOException {
            byte[] one = new byte[1];
            return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
        }

        @Override
        public int read(byte[] bytes, int offset, int length) throws IOException {
            int count = piece.read(bytes, offset, length);
            while (count < 0 && !ended) {
                NodeAnswer next;
                try {
                    next = answer.read();
                } catch (InterruptedException e) {
                    Thread.currentThread().interrupt();
                    throw new IOException("interrupted", e);
                }
                if (next == null) {
                    throw new IOException("lost connection to the manager that was sending the blob");
                }
                ended = next.getEnd();
                piece = next.getData().newInput();
                count = piece.read(bytes, offset, length);
            }
            return count;
        }

        @Override
        public void close() {
            answer.cancel();
        }
    }

    /**
     * Requests all other managers to fetch a manifest and its blobs, and waits for the first to finish.
     *
     * @return whether one finished within the timeout; the others continue in the background
     */
    public boolean replicate(String repository, String digest, Duration timeout) throws InterruptedException {
        ClusterAccess cluster = localManager.get();
        List<String> others = cluster == null ? List.of() : others(cluster);
        CompletableFuture<Boolean> first = new CompletableFuture<>();
        List<CompletableFuture<?>> all = new ArrayList<>();
        for (String nodeId : others) {
            CompletableFuture<@Nullable Void> one = new CompletableFuture<>();
            all.add(one);
            Thread.ofVirtual().name("registry-copy").start(() -> {
                if (cluster != null && replicateTo(cluster, nodeId, repository, digest)) {
                    first.complete(true);
                }
                one.complete(null);
            });
        }
        var _ = CompletableFuture.allOf(all.toArray(CompletableFuture[]::new)).thenRun(() -> first.complete(false));
        try {
            return first.get(timeout.toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException | TimeoutException e) {
            return false;
        }
    }

    private static boolean replicateTo(ClusterAccess cluster, String nodeId, String repository, String digest) {
        NodeCallStream<NodeRequest, NodeAnswer> answer = null;
        try {
            answer = call(
                    cluster,
                    nodeId,
                    "POST",
                    "/registry/copy?repository=" + encoded(repository) + "&digest=" + encoded(digest));
            NodeAnswer head = answer.read();
            if (head != null && head.getStatus() == 200) {
                return true;
            }
            NodeAnswer why = head == null ? null : answer.read();
            LOG.info(
                    "registry: failed to replicate to a manager node.id={} image={}@{}: {}",
                    nodeId,
                    repository,
                    digest,
                    why == null ? "connection closed" : why.getData().toStringUtf8());
        } catch (CommandException | IOException e) {
            LOG.info(
                    "registry: failed to replicate to a manager node.id={} image={}@{}: {}",
                    nodeId,
                    repository,
                    digest,
                    e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            if (answer != null) {
                answer.cancel();
            }
        }
        return false;
    }
}
