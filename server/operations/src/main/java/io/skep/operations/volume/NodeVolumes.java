package io.skep.operations.volume;

import com.google.protobuf.ByteString;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.RouteCall;
import io.skep.apitypes.volume.LocalVolumeCalls;
import io.skep.apitypes.volume.VolumeDetails;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.manager.ClusterAccess;
import io.skep.operations.NodeRequests;
import io.skep.operations.ParallelCalls;
import io.skep.operations.volume.NodeVolumes.Inventory;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.LocalVolume;
import io.skep.wire.LocalVolumes;
import io.skep.wire.Node;
import java.io.IOException;
import java.time.Duration;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Lists and removes the volumes of other nodes, through their {@code LocalVolumeEndpoints}. */
public final class NodeVolumes {
    private static final Duration LIST_TIMEOUT = Duration.ofSeconds(5);
    private static final Duration SIZE_TIMEOUT = Duration.ofSeconds(30);

    private final ClusterAccess cluster;

    public NodeVolumes(ClusterAccess cluster) {
        this.cluster = cluster;
    }

    /**
     * The volumes of one node.
     *
     * @param volumes by name
     * @param error why the node's volumes are unknown, as a sentence about the node, or null
     */
    public record Inventory(
            Node node,
            Map<String, LocalVolume> volumes,
            @Nullable String error) {
        /** Returns whether the node has a volume that is not vacant. */
        public boolean hasData(String name) {
            LocalVolume volume = volumes.get(name);
            return volume != null && !volume.getVacant();
        }

        /** Returns whether the node responded and does not have a volume. */
        public boolean lacks(String name) {
            return error == null && !volumes.containsKey(name);
        }
    }

    /** Returns why a node cannot be asked, or null. */
    public static @Nullable String unreachable(Node node) {
        String name = "node " + DisplayFormat.name(node);
        if (!NodeCapabilities.isSkep(node)) {
            return name + " runs Docker Engine, whose volumes managers cannot reach";
        }
        return Nodes.isDown(node) ? name + " is down" : null;
    }

    /**
     * Asks nodes for their volumes in parallel, and returns the result by node ID, in the order of their names.
     *
     * @param names the volumes to list, or none for all
     */
    public Map<String, Inventory> list(Collection<Node> nodes, Collection<String> names) throws InterruptedException {
        return list(nodes, names, false, LIST_TIMEOUT);
    }

    /** Like {@link #list}, with the sizes from the nodes that measure them in time. */
    public Map<String, Inventory> measure(Collection<Node> nodes, Collection<String> names)
            throws InterruptedException {
        Map<String, Inventory> inventories = list(nodes, names);
        List<Node> withVolumes = inventories.values().stream()
                .filter(inventory -> !inventory.volumes().isEmpty())
                .map(Inventory::node)
                .toList();
        list(withVolumes, names, true, SIZE_TIMEOUT).forEach((nodeId, measured) -> {
            if (measured.error() == null) {
                inventories.put(nodeId, measured);
            }
        });
        return inventories;
    }

    private Map<String, Inventory> list(
            Collection<Node> nodes, Collection<String> names, boolean withSizes, Duration timeout)
            throws InterruptedException {
        ByteString body = ByteString.copyFromUtf8(String.join("\n", names));
        List<Node> sorted = nodes.stream()
                .sorted(Comparator.comparing((Node node) -> DisplayFormat.name(node)))
                .toList();

        Map<String, Inventory> inventories = new LinkedHashMap<>();
        for (var outcome : ParallelCalls.each(sorted, each -> list(each, withSizes, body), timeout)) {
            Node node = outcome.target();
            String problem = "node " + DisplayFormat.name(node)
                    + outcome.rejection()
                            .map(error -> " failed to list its volumes: " + error)
                            .orElse(" is not responding");
            inventories.put(node.getId(), outcome.value().orElse(new Inventory(node, Map.of(), problem)));
        }
        return inventories;
    }

    private Inventory list(Node node, boolean withSizes, ByteString body) throws IOException, InterruptedException {
        String unreachable = unreachable(node);
        if (unreachable != null) {
            return new Inventory(node, Map.of(), unreachable);
        }
        Map<String, LocalVolume> volumes = new LinkedHashMap<>();
        RouteCall<?, ?, ?> call = LocalVolumeCalls.LIST.at().withQuery(new VolumeDetails.Query(withSizes));
        LocalVolumes.parseFrom(NodeRequests.send(cluster, node, call, body))
                .getVolumesList()
                .forEach(volume -> volumes.put(volume.getName(), volume));
        return new Inventory(node, volumes, null);
    }

    /** Deletes a volume and its data from a node. Succeeds if the node does not have it. */
    void remove(Node node, String name) throws IOException, InterruptedException {
        var _ = NodeRequests.call(cluster, node, LocalVolumeCalls.REMOVE.at(name));
    }

    public static ApiException notFound(String name) {
        return new ApiException(404, "no such volume: " + name + "; see \"skep volume ls\"");
    }
}
