package io.skep.operations.volume;

import io.skep.apitypes.stack.DeploymentHistory;
import io.skep.apitypes.stack.DeploymentHistory.KeptData;
import io.skep.control.deployment.update.KeptCopies;
import io.skep.control.deployment.update.StackHistory;
import io.skep.control.model.Nodes;
import io.skep.operations.ClusterProvider;
import io.skep.operations.volume.NodeVolumes.Inventory;
import io.skep.store.ClusterState;
import io.skep.wire.LocalVolume;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.NodeWork;
import io.skep.wire.StackUpdate.NodeWork.Copy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/** Lists and deletes the data that the deployments of a stack keep. */
public final class StackCopies {
    private static final Duration DELETE_TIMEOUT = Duration.ofSeconds(30);

    private final ClusterState state;
    private final StackHistory history;
    private final List<Inventory> inventories;

    /** @param setAside whether to ask the nodes for the volumes that restores have left, which may be gone by now */
    public StackCopies(ClusterProvider clusterProvider, ClusterState state, StackHistory history, boolean setAside)
            throws InterruptedException {
        this.state = state;
        this.history = history;
        Set<String> names = new TreeSet<>();
        Set<String> nodeIds = new TreeSet<>();
        for (StackUpdate update : history.entries()) {
            if (setAside && !update.getKeptSuffix().isEmpty()) {
                update.getNodesList().forEach(work -> nodeIds.add(work.getNodeId()));
                for (String name : update.getVolumesList()) {
                    names.add(KeptCopies.keptName(update, name));
                    Stream.ofNullable(state.volumes().get(name)).forEach(volume -> nodeIds.add(volume.getNodeId()));
                }
            }
        }
        this.inventories = names.isEmpty()
                ? List.of()
                : List.copyOf(new NodeVolumes(clusterProvider.cluster())
                        .measure(
                                nodeIds.stream()
                                        .map(state.nodes()::get)
                                        .filter(Objects::nonNull)
                                        .toList(),
                                names)
                        .values());
    }

    /** Returns the copies, newest first. */
    public List<KeptData> list() {
        List<KeptData> copies = new ArrayList<>();
        for (StackUpdate update : history.entries().reversed()) {
            if (KeptCopies.isRestorable(state, update)) {
                copies.add(copy(update));
            }
            for (String name : update.getKeptSuffix().isEmpty() ? List.<String>of() : update.getVolumesList()) {
                for (Inventory inventory : inventories) {
                    LocalVolume volume = inventory.volumes().get(KeptCopies.keptName(update, name));
                    if (volume != null) {
                        copies.add(setAside(update, name, volume, inventory));
                    }
                }
            }
        }
        return copies;
    }

    /** Returns what could not be listed. */
    public List<String> warnings() {
        return inventories.stream()
                .map(Inventory::error)
                .filter(Objects::nonNull)
                .map(error -> error + "; its old data is not listed")
                .toList();
    }

    private KeptData copy(StackUpdate update) {
        return new KeptData(
                KeptCopies.name(update),
                DeploymentHistory.Kind.COPY,
                update.getNumber(),
                history.replacedBy(update),
                List.copyOf(KeptCopies.volumes(update, Copy.COMPLETE)),
                !KeptCopies.volumes(update, Copy.RESTORED).isEmpty(),
                KeptCopies.bytes(update),
                KeptCopies.expiry(update));
    }

    private KeptData setAside(StackUpdate update, String name, LocalVolume volume, Inventory inventory) {
        boolean expires = KeptCopies.failedData(state, update).stream()
                .anyMatch(work -> work.getNodeId().equals(inventory.node().getId()));
        return new KeptData(
                volume.getName(),
                StackHistory.isRollback(update) ? DeploymentHistory.Kind.REPLACED : DeploymentHistory.Kind.FAILED,
                update.getNumber(),
                null,
                List.of(name),
                null,
                volume.hasSizeBytes() ? volume.getSizeBytes() : -1,
                expires ? KeptCopies.expiry(update) : null);
    }

    /**
     * Deletes the copy with a name, and waits for its nodes.
     *
     * @param warnings gets what is still pending
     * @return false if no copy has that name
     */
    static boolean remove(ClusterProvider clusterProvider, ClusterState state, String name, List<String> warnings)
            throws InterruptedException {
        StackUpdate update = state.stackUpdates().values().stream()
                .filter(each -> KeptCopies.exists(each) && KeptCopies.name(each).equals(name))
                .findFirst()
                .orElse(null);
        if (update == null) {
            return false;
        }
        clusterProvider.execute(command -> command.getChangeStackUpdateBuilder()
                .setStack(update.getStack())
                .setDeleteCopy(update.getNumber()));
        ClusterState latest = clusterProvider
                .cluster()
                .awaitLocalState(
                        each -> pending(each, update)
                                .map(each.nodes()::get)
                                .allMatch(node -> node == null || NodeVolumes.unreachable(node) != null),
                        DELETE_TIMEOUT);
        pending(latest, update)
                .forEach(nodeId -> warnings.add("node " + Nodes.name(latest, nodeId) + " has not deleted its part of "
                        + name + " yet; it does so as soon as it can"));
        return true;
    }

    private static Stream<String> pending(ClusterState state, StackUpdate update) {
        return Stream.ofNullable(state.stackUpdates().get(update.getId()))
                .flatMap(each -> each.getNodesList().stream())
                .map(NodeWork::getNodeId);
    }
}
