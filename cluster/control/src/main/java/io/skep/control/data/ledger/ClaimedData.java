package io.skep.control.data.ledger;

import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.control.data.DataRecords;
import io.skep.control.data.mount.MountData;
import io.skep.control.data.volume.DataMount;
import io.skep.control.data.volume.RecordedMounts;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.wire.DataRecord;
import io.skep.wire.DataUse;
import io.skep.wire.Service;
import io.skep.wire.StackClaim;
import io.skep.wire.StackClaims;
import io.skep.wire.StaleCopy;
import io.skep.wire.VolumeRecord;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The data that stacks claim against Docker Compose, by node. A service claims what it writes to or once did, on each
 * node with a current or a former copy. It keeps its claims while it is stopped, and gives them up when it is down.
 */
public final class ClaimedData {

    /**
     * @param projectNodeId the node with the project's directory, which gets the claim also if it has no sources
     * @param nodesBySource an empty set means every node: the data is shared, or has no place yet
     */
    private record Claimant(StackClaim identity, String projectNodeId, Map<String, Set<String>> nodesBySource) {}

    private final Map<String, Claimant> byServiceName = new TreeMap<>();

    public ClaimedData(ClusterState state) {
        for (Service service : state.services().values()) {
            Claimant claimant = claimant(service);
            if (claimant != null) {
                byServiceName.put(service.getSpec().getAnnotations().getName(), claimant);
            }
        }
        for (DataRecord data : RecordedMounts.records(state)) {
            for (DataUse use : data.getUsesList()) {
                Claimant claimant = byServiceName.get(use.getService());
                if (claimant != null) {
                    Set<String> nodes =
                            claimant.nodesBySource().computeIfAbsent(data.getSource(), _ -> new HashSet<>());
                    VolumeRecord volume = DataRecords.pinning(state, data.getSource(), use);
                    if (!data.getShared() && (volume == null || !VolumeRecords.isShared(volume))) {
                        nodes.add(use.getNodeId());
                        nodes.addAll(volume == null ? List.of() : nodesOf(volume));
                    }
                }
            }
        }
    }

    /** Returns the claims that follow from a service's spec, or null if it can have none. */
    private static @Nullable Claimant claimant(@Nullable Object object) {
        if (!(object instanceof Service service) || service.getDown()) {
            return null;
        }
        Map<String, String> labels = service.getSpec().getAnnotations().getLabelsMap();
        String stack = labels.getOrDefault(StackLabels.NAMESPACE, "");
        if (stack.isEmpty()) {
            return null;
        }
        Map<String, Set<String>> sources = new TreeMap<>();
        DataMount.of(service, 1).forEach(mount -> sources.put(mount.source(), new HashSet<>()));
        MountData.declared(service).stream()
                .filter(mount -> mount instanceof MountData.External
                        && mount.isWritableData()
                        && !mount.name().isEmpty())
                .forEach(mount -> sources.put(mount.name(), new HashSet<>()));
        String name = service.getSpec().getAnnotations().getName();
        StackClaim identity = StackClaim.newBuilder()
                .setStack(stack)
                .setService(name.startsWith(stack + "_") ? name.substring(stack.length() + 1) : name)
                .setProjectDirectory(labels.getOrDefault(SkepLabel.PROJECT_DIRECTORY.key(), ""))
                .build();
        String projectNodeId = labels.getOrDefault(SkepLabel.PROJECT_NODE.key(), "");
        return sources.isEmpty() && projectNodeId.isEmpty() ? null : new Claimant(identity, projectNodeId, sources);
    }

    private static List<String> nodesOf(VolumeRecord volume) {
        List<String> nodes = new ArrayList<>(List.of(volume.getNodeId()));
        volume.getStaleCopiesList().stream().map(StaleCopy::getNodeId).forEach(nodes::add);
        return nodes;
    }

    /** Returns whether an event may change the claims on any node. */
    public static boolean isAffectedBy(Event<?> event) {
        return !inputs(event.before()).equals(inputs(event.after()));
    }

    private static List<?> inputs(@Nullable Object object) {
        if (object instanceof VolumeRecord volume) {
            return nodesOf(volume);
        } else if (object instanceof DataRecord data) {
            return List.of(
                    data.getShared(),
                    Set.copyOf(data.getUsesList().stream()
                            .map(use -> use.getService() + " " + use.getNodeId())
                            .toList()));
        }
        Claimant claimant = claimant(object);
        return claimant == null ? List.of() : List.of(claimant);
    }

    public StackClaims on(String nodeId) {
        StackClaims.Builder all = StackClaims.newBuilder();
        for (Claimant claimant : byServiceName.values()) {
            List<String> sources = claimant.nodesBySource().entrySet().stream()
                    .filter(source ->
                            source.getValue().isEmpty() || source.getValue().contains(nodeId))
                    .map(Map.Entry::getKey)
                    .toList();
            if (!sources.isEmpty() || claimant.projectNodeId().equals(nodeId)) {
                all.addClaims(claimant.identity().toBuilder().addAllSources(sources));
            }
        }
        return all.build();
    }
}
