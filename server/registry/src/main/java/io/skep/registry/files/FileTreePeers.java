package io.skep.registry.files;

import io.skep.control.model.CommandException;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.manager.ClusterAccess;
import io.skep.store.ClusterState;
import io.skep.store.Consensus.Member;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.NodeRequest;
import io.skep.wire.NodeRole;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A manager's client for the other replicas of the file trees. */
public final class FileTreePeers {
    /** GET reads from a node's own replica; POST makes a manager fetch from the others. */
    public static final String PATH = "/files/replica/";

    public static final String PART = "part";
    public static final String TREE = "tree";

    private static final Duration READ_TIMEOUT = Duration.ofSeconds(15);
    private static final Duration COPY_PART_TIMEOUT = Duration.ofMinutes(2);

    /** The parts were copied as they arrived, unless that manager was unreachable then. */
    private static final Duration COPY_TREE_TIMEOUT = Duration.ofMinutes(30);

    private static final int WORKERS_MAX = 32;

    private final Supplier<String> ownNodeId;
    private final Supplier<@Nullable ClusterAccess> localManager;

    /** Stores what a peer sends. */
    @FunctionalInterface
    interface Receiver {
        void receive(InputStream content) throws IOException;
    }

    /** Creates the client; {@code localManager} supplies null while this node is not a running manager. */
    public FileTreePeers(Supplier<String> ownNodeId, Supplier<@Nullable ClusterAccess> localManager) {
        this.ownNodeId = ownNodeId;
        this.localManager = localManager;
    }

    ClusterAccess cluster() throws IOException {
        ClusterAccess cluster = localManager.get();
        if (cluster == null) {
            throw new IOException("this node is not a running manager");
        }
        return cluster;
    }

    /**
     * Fetches a part or an index from the first node that has it intact.
     *
     * @throws FileNotFoundException if every other manager reports that it lacks it
     */
    void fetch(String kind, String stack, String digest, Receiver receiver) throws IOException {
        ClusterAccess cluster = cluster();
        List<String> failures = new ArrayList<>();
        for (Node manager : managers(cluster)) {
            try {
                if (fetchFrom(cluster, manager, uri(kind, stack, digest), receiver)) {
                    return;
                }
            } catch (IOException e) {
                failures.add(DisplayFormat.name(manager) + ": " + e.getMessage());
            }
        }
        for (Node worker : workers(cluster.localState())) {
            try {
                if (fetchFrom(cluster, worker, uri(kind, stack, digest), receiver)) {
                    return;
                }
            } catch (IOException _) {
                // Workers are not expected to have it.
            }
        }
        throw failures.isEmpty()
                ? new FileNotFoundException("no manager has " + kind + " " + digest)
                : new IOException("failed to fetch " + kind + " " + digest + " from " + String.join("; ", failures));
    }

    private static boolean fetchFrom(ClusterAccess cluster, Node node, String uri, Receiver receiver)
            throws IOException {
        try (NodeCallResponse response = call(cluster, node, "GET", uri, READ_TIMEOUT)) {
            if (response.status() == 404) {
                return false;
            }
            if (response.status() != 200) {
                throw new IOException(response.error());
            }
            receiver.receive(response);
            return true;
        } catch (FileTreeStore.InvalidContentException _) {
            return false;
        }
    }

    /** Returns once one other manager, if there is any, has stored a part or a whole tree. */
    void copy(String kind, String stack, String digest) throws IOException {
        ClusterAccess cluster = cluster();
        Duration timeout = kind.equals(PART) ? COPY_PART_TIMEOUT : COPY_TREE_TIMEOUT;
        List<String> failures = new ArrayList<>();
        for (Node manager : managers(cluster)) {
            try (NodeCallResponse response = call(cluster, manager, "POST", uri(kind, stack, digest), timeout)) {
                if (response.status() == 200) {
                    return;
                }
                failures.add(DisplayFormat.name(manager) + ": " + response.error());
            } catch (IOException e) {
                failures.add(DisplayFormat.name(manager) + ": " + e.getMessage());
            }
        }
        if (!failures.isEmpty()) {
            throw new IOException(
                    "failed to copy " + kind + " " + digest + " to a second manager: " + String.join("; ", failures));
        }
    }

    /** The order is stable, so that all parts of a tree go to the same manager. */
    private List<Node> managers(ClusterAccess cluster) {
        ClusterState state = cluster.localState();
        return supporting(cluster.members().stream()
                        .sorted(Comparator.comparing((Member member) -> !member.reachable() && !member.leader())
                                .thenComparing(Member::nodeId))
                        .map(member -> state.nodes().get(member.nodeId()))
                        .filter(Objects::nonNull))
                .toList();
    }

    /** A manager that was demoted before its successor had everything keeps its replica for a while. */
    private List<Node> workers(ClusterState state) {
        return supporting(state.nodes().values().stream())
                .filter(node -> node.getRole() == NodeRole.WORKER && Nodes.isReady(node))
                .sorted(Comparator.comparingLong(
                        node -> -node.getMeta().getVersion().getIndex()))
                .limit(WORKERS_MAX)
                .toList();
    }

    private Stream<Node> supporting(Stream<Node> nodes) {
        String own = ownNodeId.get();
        return nodes.filter(node -> !node.getId().equals(own) && NodeCapabilities.isSkep(node));
    }

    private static String uri(String kind, String stack, String digest) {
        return PATH + kind + "/" + digest + query(stack);
    }

    static String query(String stack) {
        return "?stack=" + URLEncoder.encode(stack, StandardCharsets.UTF_8);
    }

    private static NodeCallResponse call(ClusterAccess cluster, Node node, String method, String uri, Duration timeout)
            throws IOException {
        NodeRequest request = NodeRequest.newBuilder()
                .setNodeId(node.getId())
                .setMethod(method)
                .setUri(uri)
                .setEnd(true)
                .build();
        try {
            return NodeCallResponse.await(cluster.callNode(request), timeout);
        } catch (CommandException e) {
            throw new IOException(e.text(), e);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted");
        }
    }
}
