package io.skep.api.volume;

import io.skep.api.http.JsonOut;
import io.skep.api.volume.NodeVolumes.Inventory;
import io.skep.common.files.ShippedFiles;
import io.skep.control.access.CallerPermissions;
import io.skep.control.volume.DataRecords;
import io.skep.control.volume.NamedMount;
import io.skep.control.volume.ReplicaStatus;
import io.skep.control.volume.Replicas;
import io.skep.control.volume.RestoredVolumes;
import io.skep.control.volume.VolumeRecords;
import io.skep.engine.volume.Volumes;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.DataRecord;
import io.skep.wire.LocalVolume;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus;
import io.skep.wire.Service;
import io.skep.wire.VolumeRecord;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Joins the volume records with what the nodes have, and writes the result as JSON. */
final class VolumeListing {
    private final ClusterState state;
    private final Map<String, Inventory> inventories;
    private final Map<String, Set<String>> services;
    private final Map<String, NavigableSet<Use>> mounts = new HashMap<>();

    VolumeListing(ClusterState state, Map<String, Inventory> inventories) {
        this.state = state;
        this.inventories = inventories;
        this.services = VolumeRecords.serviceNames(state);
        for (Service service : state.services().values()) {
            for (NamedMount mount : VolumeRecords.mounts(state, service)) {
                add(
                        mount.name(),
                        new Use(
                                DisplayFormat.serviceName(service),
                                mount.mount().getTarget(),
                                true));
            }
        }
        for (DataRecord data : state.dataRecords().values()) {
            if (!services.containsKey(data.getSource())) {
                data.getUsesList()
                        .forEach(use -> add(data.getSource(), new Use(use.getService(), use.getTarget(), false)));
            }
        }
    }

    /** A mount of a volume. A volume that no service mounts has its former mounts. */
    private record Use(String service, String target, boolean inUse) {}

    private void add(String name, Use use) {
        mounts.computeIfAbsent(
                        name,
                        _ -> new TreeSet<>(Comparator.comparing(Use::service).thenComparing(Use::target)))
                .add(use);
    }

    /** A volume on one node. Its status is listed in docs/guides/volumes.md. */
    private record Copy(
            String nodeId,
            String node,
            String status,
            @Nullable LocalVolume local) {}

    /** Returns the names of the records, of the nodes' volumes, and of those that stacks have left on silent nodes. */
    NavigableSet<String> names(boolean withAnonymous) {
        NavigableSet<String> names = new TreeSet<>();
        state.volumes().values().stream()
                .filter(volume -> !VolumeRecords.isOnlyOldName(volume)
                        && !volume.getReplication().getRemoving())
                .forEach(volume -> names.add(volume.getName()));
        state.dataRecords().values().stream()
                .map(DataRecord::getSource)
                .filter(name ->
                        !DataRecords.isHostPath(name) && !silentHolders(name).isEmpty())
                .forEach(names::add);
        for (Inventory inventory : inventories.values()) {
            inventory.volumes().values().stream()
                    .filter(volume -> withAnonymous || !volume.containsLabels(Volumes.ANONYMOUS))
                    .forEach(volume -> names.add(volume.getName()));
        }
        return names;
    }

    /** Returns the nodes on which a stack has used an unpinned copy of a volume, and which cannot be asked. */
    private List<Node> silentHolders(String name) {
        return DataRecords.uses(state, name).stream()
                .filter(use -> !use.getPinned() && !use.getMissing())
                .flatMap(use -> Stream.ofNullable(inventories.get(use.getNodeId())))
                .filter(inventory -> inventory.error() != null)
                .map(Inventory::node)
                .distinct()
                .toList();
    }

    private String projectPath(String name, @Nullable VolumeRecord volume) {
        return Stream.concat(Stream.ofNullable(volume).map(VolumeRecord::getLabelsMap), labelsOfCopies(name))
                .map(labels -> ShippedFiles.projectPath(name, labels))
                .filter(path -> !path.isEmpty())
                .findFirst()
                .orElse("");
    }

    private Stream<Map<String, String>> labelsOfCopies(String name) {
        return inventories.values().stream()
                .flatMap(inventory -> Stream.ofNullable(inventory.volumes().get(name)))
                .map(LocalVolume::getLabelsMap);
    }

    /** Returns why the volumes of some nodes are unknown. */
    List<String> gaps() {
        List<String> gaps = new ArrayList<>();
        for (Inventory inventory : inventories.values()) {
            if (inventory.error() != null) {
                gaps.add(inventory.error());
            }
        }
        return gaps;
    }

    void write(JsonOut out, String name) {
        VolumeRecord volume = state.volumes().get(name);
        out.text("Name", name);
        out.text("Kind", volume == null ? "local" : volume.getKind().name().toLowerCase(Locale.ROOT));
        out.texts("Services", services.getOrDefault(name, Set.of()));
        out.array("Mounts", mounts.getOrDefault(name, Collections.emptyNavigableSet()), (item, use) -> {
            item.text("Service", use.service());
            item.text("Target", use.target());
            item.flag("InUse", use.inUse());
        });
        out.textOrOmit("ProjectPath", projectPath(name, volume));
        (volume == null ? labelsOfCopies(name) : Stream.of(volume.getLabelsMap()))
                .map(labels -> labels.getOrDefault(CallerPermissions.STACK_LABEL, ""))
                .max(Comparator.naturalOrder())
                .ifPresent(stack -> out.text("Stack", stack));
        if (volume != null) {
            writeRecord(out, volume);
        }
        out.array("Copies", copies(name, volume), (item, copy) -> {
            item.text("Node", copy.node());
            item.text("NodeID", copy.nodeId());
            item.text("Status", copy.status());
            if (volume != null) {
                volume.getStaleCopiesList().stream()
                        .filter(stale -> stale.getNodeId().equals(copy.nodeId()) && stale.hasExpiresAt())
                        .forEach(stale -> item.time("ExpiresAt", stale.getExpiresAt()));
            }
            LocalVolume local = copy.local();
            if (local != null && local.hasSizeBytes()) {
                item.number("Size", local.getSizeBytes());
            }
        });
    }

    private void writeRecord(JsonOut out, VolumeRecord volume) {
        out.text("Node", VolumeRecords.ownerName(state, volume));
        out.text("NodeID", volume.getNodeId());
        out.number("Generation", volume.getGeneration());
        out.flag("Ambiguous", volume.getAmbiguous());
        out.time("CreatedAt", volume.getMeta().getCreatedAt());
        out.textOrOmit("HostPath", volume.getHostPath());
        out.map("Labels", volume.getLabelsMap());
        if (volume.hasHold()) {
            out.object("Hold", hold -> {
                hold.text("Reason", volume.getHold().getReason());
                hold.time("Since", volume.getHold().getSince());
            });
        }
        if (volume.hasMove()) {
            out.object("Move", move -> VolumeMoveEndpoints.write(move, state, volume.getMove()));
        }
        if (volume.hasReplication()) {
            out.object("Replication", replication -> VolumeReplicationEndpoints.write(replication, state, volume));
        }
        if (volume.hasLastBackup()) {
            out.object("LastBackup", backup -> {
                backup.time("Time", volume.getLastBackup().getAt());
                backup.text("Snapshot", volume.getLastBackup().getSnapshot());
            });
        }
    }

    private List<Copy> copies(String name, @Nullable VolumeRecord volume) {
        List<Copy> copies = new ArrayList<>();
        if (volume != null && volume.getKind() == VolumeRecord.Kind.SHARED) {
            return copies;
        }
        if (volume != null) {
            if (!volume.getNodeId().isEmpty()) {
                copies.add(copy(name, volume.getNodeId(), VolumeRecords.ownerName(state, volume), ownerStatus(volume)));
            }
            String standbyId = Replicas.pair(volume).getStandbyId();
            if (!standbyId.isEmpty()) {
                copies.add(new Copy(
                        standbyId, VolumeRecords.nodeName(state, standbyId), ReplicaStatus.ofStandby(volume), null));
            }
            Replicas.kept(volume)
                    .forEach(kept -> copies.add(new Copy(
                            kept.getNodeId(), VolumeRecords.nodeName(state, kept.getNodeId()), "stale", null)));
            volume.getStaleCopiesList()
                    .forEach(stale -> copies.add(copy(
                            name,
                            stale.getNodeId(),
                            VolumeRecords.nodeName(state, stale.getNodeId()),
                            volume.getAmbiguous() ? "ambiguous" : "stale")));
        }
        inventories.forEach((nodeId, inventory) -> {
            if ((volume == null ? inventory.volumes().containsKey(name) : inventory.hasData(name))
                    && copies.stream().noneMatch(copy -> copy.nodeId().equals(nodeId))) {
                copies.add(copy(name, nodeId, DisplayFormat.name(inventory.node()), "unpinned"));
            }
        });
        for (Node node : silentHolders(name)) {
            if (copies.stream().noneMatch(copy -> copy.nodeId().equals(node.getId()))) {
                copies.add(copy(name, node.getId(), DisplayFormat.name(node), "unpinned"));
            }
        }
        return copies;
    }

    private Copy copy(String name, String nodeId, String node, String status) {
        Inventory inventory = inventories.get(nodeId);
        return new Copy(
                nodeId,
                node,
                status,
                inventory == null ? null : inventory.volumes().get(name));
    }

    private String ownerStatus(VolumeRecord volume) {
        Inventory inventory = inventories.get(volume.getNodeId());
        if (inventory == null || inventory.node().getStatus().getState() == NodeStatus.State.DOWN) {
            return "unavailable";
        }
        if (volume.getKind() == VolumeRecord.Kind.PINNED
                && volume.getData() != VolumeRecord.Data.NEW
                && volume.getHostPath().isEmpty()
                && inventory.lacks(volume.getName())) {
            return Replicas.isReplicated(volume) ? "unavailable" : "missing";
        }
        if (VolumeRecords.isMoving(volume)) {
            return "moving";
        }
        if (volume.hasHold()) {
            return "held";
        }
        if (!RestoredVolumes.awaitedNodes(state, volume).isEmpty()) {
            return "unconfirmed";
        }
        return volume.getAmbiguous() ? "ambiguous" : "current";
    }
}
