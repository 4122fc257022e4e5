package io.skep.api.volume;

import io.skep.api.json.ActivityJson;
import io.skep.apitypes.volume.VolumeDetails;
import io.skep.apitypes.volume.VolumeDetails.CopyStatus;
import io.skep.apitypes.volume.VolumeDetails.HoldCode;
import io.skep.apitypes.volume.VolumeDetails.Mount;
import io.skep.common.Times;
import io.skep.common.files.ShippedFiles;
import io.skep.common.label.StackLabels;
import io.skep.control.data.DataRecords;
import io.skep.control.data.DataUsers;
import io.skep.control.data.activity.RecordedActivities;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.data.mount.ProtectedProjects;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.Replicas;
import io.skep.control.data.volume.RestoredVolumes;
import io.skep.control.data.volume.SetAsideRecords;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.Nodes;
import io.skep.control.project.ProjectBackups;
import io.skep.engine.volume.Volumes;
import io.skep.operations.volume.NodeVolumes.Inventory;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.CompleteCopy;
import io.skep.wire.DataRecord;
import io.skep.wire.LocalVolume;
import io.skep.wire.Node;
import io.skep.wire.ReplicaPair;
import io.skep.wire.Service;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Joins the volume records with what the nodes have. */
final class VolumeListing {
    private final ClusterState state;
    private final ActivityJson activities;
    private final Map<String, Inventory> inventories;
    private final Map<String, Set<String>> services;
    private final Map<String, NavigableSet<Mount>> mounts = new HashMap<>();

    /** By a node's ID, and a volume's name or a host path. */
    private final Map<List<String>, VolumeDetails.LastBackup> savedData = new HashMap<>();

    VolumeListing(ClusterState state, Map<String, Inventory> inventories) {
        this.state = state;
        this.activities = new ActivityJson(state);
        this.inventories = inventories;
        this.services = DataUsers.serviceNames(state);
        ProjectBackups.all(state).stream()
                .filter(record -> !record.getGone() && record.getOutcome().hasSucceededAt())
                .flatMap(ProjectBackups::data)
                // A backup keeps the entry of data that it has missed.
                .filter(data -> data.project().getOmissionsList().stream()
                        .noneMatch(omission -> omission.getMissing()
                                && omission.getSource().equals(data.saved().getSource())))
                .forEach(data -> savedData.put(
                        List.of(data.project().getNodeId(), data.saved().getSource()),
                        new VolumeDetails.LastBackup(
                                Times.of(data.project().getOutcome().getSucceededAt()),
                                data.saved().getReview().getVerdict().getSnapshot())));
        for (Service service : state.services().values()) {
            for (NamedMount mount : NamedMount.ofAllSlots(state, service)) {
                add(
                        mount.name(),
                        new Mount(
                                DisplayFormat.serviceName(service),
                                mount.mount().getTarget(),
                                true));
            }
        }
        for (DataRecord data : state.dataRecords().values()) {
            if (!services.containsKey(data.getSource())) {
                data.getUsesList()
                        .forEach(use -> add(data.getSource(), new Mount(use.getService(), use.getTarget(), false)));
            }
        }
    }

    private void add(String name, Mount use) {
        mounts.computeIfAbsent(
                        name,
                        _ -> new TreeSet<>(Comparator.comparing(Mount::service).thenComparing(Mount::target)))
                .add(use);
    }

    /** A volume on one node. */
    private record Copy(
            String nodeId,
            String node,
            CopyStatus status,
            @Nullable LocalVolume local) {}

    /** Returns the names of the records, of the nodes' volumes, and of those that stacks have left on silent nodes. */
    NavigableSet<String> names(boolean withAnonymous) {
        NavigableSet<String> names = new TreeSet<>();
        state.volumes().values().stream()
                .filter(volume -> !VolumeRecords.isOnlyOldName(volume)
                        && !volume.hasProject()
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

    VolumeDetails describe(String name) {
        VolumeRecord volume = state.volumes().get(name);
        LocalVolume current = current(name, volume);
        return new VolumeDetails(
                name,
                volume == null ? VolumeDetails.Kind.LOCAL : kind(volume),
                List.copyOf(services.getOrDefault(name, Set.of())),
                List.copyOf(mounts.getOrDefault(name, Collections.emptyNavigableSet())),
                projectPath(name, volume),
                stack(name, volume),
                volume == null ? null : VolumeRecords.ownerName(state, volume),
                volume == null ? null : volume.getNodeId(),
                volume == null ? null : volume.getGeneration(),
                volume == null ? null : volume.getAmbiguous(),
                volume == null ? null : Times.of(volume.getMeta().getCreatedAt()),
                volume == null ? "" : volume.getHostPath(),
                current.getDriver(),
                current.getMountpoint(),
                new TreeMap<>(current.getOptionsMap()),
                volume == null ? null : new TreeMap<>(volume.getLabelsMap()),
                activities.on(name),
                volume == null || !volume.hasHold() ? null : hold(volume),
                volume == null || !volume.hasMove() ? null : VolumeMoveEndpoints.describe(state, volume.getMove(), ""),
                volume == null || !(volume.hasReplication() || volume.hasPeriodicWish() || volume.hasPeriodic())
                        ? null
                        : VolumeReplicationEndpoints.describe(state, volume),
                lastBackup(name, volume),
                copies(name, volume).stream()
                        .map(copy -> describe(copy, volume))
                        .toList());
    }

    /** Returns the copy that tasks use, or an empty one if there are several or its node has not answered. */
    private LocalVolume current(String name, @Nullable VolumeRecord volume) {
        if (volume != null && !volume.getHostPath().isEmpty()) {
            return LocalVolume.newBuilder()
                    .setDriver("local")
                    .setMountpoint(volume.getHostPath())
                    .build();
        }
        List<LocalVolume> found = inventories.values().stream()
                .filter(inventory ->
                        volume == null || List.of("", inventory.node().getId()).contains(volume.getNodeId()))
                .flatMap(inventory -> Stream.ofNullable(inventory.volumes().get(name)))
                .toList();
        return found.size() == 1 ? found.getFirst() : LocalVolume.getDefaultInstance();
    }

    private static VolumeDetails.Copy describe(Copy copy, @Nullable VolumeRecord volume) {
        Instant expiresAt = Stream.ofNullable(volume)
                .flatMap(each -> each.getStaleCopiesList().stream())
                .filter(stale -> stale.getNodeId().equals(copy.nodeId()) && stale.hasExpiresAt())
                .map(stale -> Times.of(stale.getExpiresAt()))
                .findFirst()
                .orElse(
                        volume != null && volume.getNodeId().equals(copy.nodeId())
                                ? SetAsideRecords.expiry(volume)
                                : null);
        LocalVolume local = copy.local();
        return new VolumeDetails.Copy(
                copy.node(),
                copy.nodeId(),
                copy.status(),
                expiresAt,
                local != null && local.hasSizeBytes() ? local.getSizeBytes() : null,
                volume == null ? null : diskBytes(volume, copy.nodeId()));
    }

    private static @Nullable Long diskBytes(VolumeRecord volume, String nodeId) {
        ReplicaPair pair = Replicas.pair(volume);
        long bytes = nodeId.equals(volume.getNodeId())
                ? pair.getPrimaryHealth().getDiskBytes()
                : nodeId.equals(pair.getStandbyId()) ? pair.getStandbyHealth().getDiskBytes() : 0;
        return bytes == 0 ? null : bytes;
    }

    private static VolumeDetails.Kind kind(VolumeRecord volume) {
        return switch (volume.getKind()) {
            case PINNED -> VolumeDetails.Kind.PINNED;
            case SHARED -> VolumeDetails.Kind.SHARED;
            case UNRECOGNIZED -> VolumeDetails.Kind.UNKNOWN;
        };
    }

    private @Nullable String stack(String name, @Nullable VolumeRecord volume) {
        if (volume != null && StackLabels.isProject(volume.getStack())) {
            return volume.getStack();
        }
        return (volume == null ? labelsOfCopies(name) : Stream.of(volume.getLabelsMap()))
                .map(labels -> labels.getOrDefault(StackLabels.NAMESPACE, ""))
                .max(Comparator.naturalOrder())
                .orElse(null);
    }

    private VolumeDetails.Hold hold(VolumeRecord volume) {
        return new VolumeDetails.Hold(
                volume.getHold().getReason(),
                holdCode(volume),
                Times.of(volume.getHold().getSince()));
    }

    private HoldCode holdCode(VolumeRecord volume) {
        String holder = volume.getHold().getHolder();
        if (holder.equals(volume.getMove().getId())
                || holder.equals(PeriodicCopies.set(volume).getId())) {
            return HoldCode.MOVE;
        } else if (holder.equals(volume.getJob().getId())) {
            return volume.getJob().getRestore() ? HoldCode.RESTORE : HoldCode.BACKUP;
        } else if (holder.equals(volume.getRename().getId())) {
            return HoldCode.RENAME;
        } else if (state.activityLeases().get(holder) != null) {
            return HoldCode.IMPORT;
        } else if (RecordedActivities.hasRepair(volume)) {
            return HoldCode.REPAIR;
        }
        return holder.equals(Replicas.pair(volume).getId()) ? HoldCode.CONVERSION : HoldCode.UNKNOWN;
    }

    /**
     * A project's volume or directory is saved with its project. Of several with one name, the oldest backup counts.
     */
    private VolumeDetails.@Nullable LastBackup lastBackup(String name, @Nullable VolumeRecord volume) {
        if (volume != null && !ProtectedProjects.includes(volume)) {
            return volume.hasLastBackup()
                    ? new VolumeDetails.LastBackup(
                            Times.of(volume.getLastBackup().getAt()),
                            volume.getLastBackup().getSnapshot())
                    : null;
        }
        String source = volume == null || volume.getHostPath().isEmpty() ? name : volume.getHostPath();
        List<String> nodes = volume != null
                ? List.of(volume.getNodeId())
                : copies(name, null).stream().map(Copy::nodeId).toList();
        List<VolumeDetails.LastBackup> found = nodes.stream()
                .flatMap(node -> Stream.ofNullable(savedData.get(List.of(node, source))))
                .toList();
        return found.size() < nodes.size()
                ? null
                : found.stream()
                        .min(Comparator.comparing(VolumeDetails.LastBackup::time))
                        .orElse(null);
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
                copies.add(new Copy(standbyId, Nodes.name(state, standbyId), standbyStatus(volume), null));
            } else if (!PeriodicCopies.standbyId(volume).isEmpty()) {
                copies.add(periodicCopy(
                        PeriodicCopies.standbyId(volume),
                        PeriodicCopies.copy(volume),
                        PeriodicJson.standbyStatus(state, volume)));
            }
            volume.getPeriodic()
                    .getAbandonedList()
                    .forEach(copy -> copies.add(periodicCopy(copy.getLocation().getNodeId(), copy, CopyStatus.STALE)));
            Replicas.kept(volume)
                    .forEach(kept -> copies.add(
                            new Copy(kept.getNodeId(), Nodes.name(state, kept.getNodeId()), CopyStatus.STALE, null)));
            volume.getStaleCopiesList()
                    .forEach(stale -> copies.add(copy(
                            name,
                            stale.getNodeId(),
                            Nodes.name(state, stale.getNodeId()),
                            volume.getAmbiguous() ? CopyStatus.AMBIGUOUS : CopyStatus.STALE)));
        }
        inventories.forEach((nodeId, inventory) -> {
            if ((volume == null ? inventory.volumes().containsKey(name) : inventory.hasData(name))
                    && copies.stream().noneMatch(copy -> copy.nodeId().equals(nodeId))) {
                copies.add(copy(name, nodeId, DisplayFormat.name(inventory.node()), CopyStatus.UNPINNED));
            }
        });
        for (Node node : silentHolders(name)) {
            if (copies.stream().noneMatch(copy -> copy.nodeId().equals(node.getId()))) {
                copies.add(copy(name, node.getId(), DisplayFormat.name(node), CopyStatus.UNPINNED));
            }
        }
        return copies;
    }

    private Copy copy(String name, String nodeId, String node, CopyStatus status) {
        Inventory inventory = inventories.get(nodeId);
        return new Copy(
                nodeId,
                node,
                status,
                inventory == null ? null : inventory.volumes().get(name));
    }

    private Copy periodicCopy(String nodeId, CompleteCopy copy, CopyStatus status) {
        return new Copy(
                nodeId,
                Nodes.name(state, nodeId),
                status,
                copy.hasLocation()
                        ? LocalVolume.newBuilder()
                                .setSizeBytes(copy.getSizeBytes())
                                .build()
                        : null);
    }

    private static CopyStatus standbyStatus(VolumeRecord volume) {
        if (Replicas.isInSync(volume)) {
            return CopyStatus.IN_SYNC;
        }
        return Replicas.pair(volume).getState() == ReplicaPair.State.SYNCING ? CopyStatus.SYNCING : CopyStatus.OUTDATED;
    }

    private CopyStatus ownerStatus(VolumeRecord volume) {
        Inventory inventory = inventories.get(volume.getNodeId());
        if (inventory == null || Nodes.isDown(inventory.node())) {
            return CopyStatus.UNAVAILABLE;
        }
        if (volume.getKind() == VolumeRecord.Kind.PINNED
                && volume.getData() != VolumeRecord.Data.NEW
                && volume.getHostPath().isEmpty()
                && inventory.lacks(volume.getName())) {
            return Replicas.isReplicated(volume) ? CopyStatus.UNAVAILABLE : CopyStatus.MISSING;
        }
        if (VolumeRecords.isMoving(volume)) {
            return CopyStatus.MOVING;
        }
        if (volume.hasHold()) {
            return CopyStatus.HELD;
        }
        if (!RestoredVolumes.awaitedNodes(state, volume).isEmpty()) {
            return CopyStatus.UNCONFIRMED;
        }
        return volume.getAmbiguous() ? CopyStatus.AMBIGUOUS : CopyStatus.CURRENT;
    }
}
