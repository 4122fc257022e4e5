package io.skep.control.data.ledger;

import io.skep.control.data.DataRecords;
import io.skep.control.data.volume.DataMount;
import io.skep.control.model.Constraints;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.DataRecord;
import io.skep.wire.DataUse;
import io.skep.wire.HostPathState;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Writes the data records in one turn of {@link DataRecorder}.
 *
 * <p>There are at most {@value #RECORDS_MAX} records with {@value #USES_MAX} uses each. At either limit, the one that
 * has been unused for the longest time is forgotten. If all are in use, the new one is not recorded.
 */
final class DataLedger {
    static final int RECORDS_MAX = 5000;
    static final int USES_MAX = 64;

    private final Transaction transaction;
    private final Instant now;
    private final DataIndex index;

    DataLedger(Transaction transaction, Instant now, DataIndex index) {
        this.transaction = transaction;
        this.now = now;
        this.index = index;
    }

    /** Records that a task has started with a mount. */
    void started(Task task, DataMount mount) {
        ClusterState state = transaction.state();
        DataUse.Builder current = mount.use(state, task);
        for (String source : index.currentOf(mount.key())) {
            if (!source.equals(mount.source())) {
                change(
                        source,
                        use -> mount.isSameAs(use) && use.getState() == DataUse.State.CURRENT
                                ? inState(use, DataUse.State.REPLACED)
                                : use);
            }
        }
        DataRecord data = state.dataRecords().get(mount.source());
        if (data == null) {
            if (!makeRoom()) {
                return;
            }
            data = DataRecord.newBuilder().setSource(mount.source()).build();
        }
        List<DataUse> uses = new ArrayList<>();
        DataUse known = null;
        for (DataUse use : data.getUsesList()) {
            if (!mount.isSameAs(use)) {
                uses.add(use);
            } else if (use.getNodeId().equals(task.getNodeId())) {
                known = use;
                uses.add(use);
            } else if (!DataRecords.isLatestCopy(use) || (current.getPerNode() && !data.getShared())) {
                uses.add(use);
            } else if (!use.getPinned() && !use.getMissing() && !data.getShared()) {
                uses.add(inState(
                        use, isChosen(task, mount, current, use) ? DataUse.State.RELEASED : DataUse.State.ABANDONED));
            }
        }
        if (known != null) {
            current.setSince(known.getSince());
        }
        if (!current.build().equals(known)) {
            uses.remove(known);
            if (uses.size() >= USES_MAX) {
                uses.stream()
                        .filter(use -> !DataRecords.isActive(use))
                        .findFirst()
                        .ifPresent(uses::remove);
            }
            if (uses.size() < USES_MAX) {
                uses.add(current.setSince(ProtoTimes.timestamp(now)).build());
            }
        }
        put(DataRecords.withUses(data, uses));
    }

    /** Returns whether a task has left a copy on request. A drain is the way to move a host path that was copied. */
    private boolean isChosen(Task task, DataMount mount, DataUse.Builder current, DataUse left) {
        Node node = transaction.state().nodes().get(left.getNodeId());
        return current.getPinned()
                || left.getPerNode()
                || (node != null
                        && (!Constraints.match(Constraints.of(task.getSpec().getPlacement()), node)
                                || (DataRecords.isHostPath(mount.source())
                                        && node.getSpec().getAvailability() == Availability.DRAIN)));
    }

    /** Records what a task has found at its host paths. */
    void reported(Task task) {
        for (HostPathMount mount : HostPathMount.of(transaction.state(), task)) {
            for (HostPathState found :
                    task.getStatus().getContainer().getStorage().getPathsList()) {
                if (found.getPath().equals(mount.path())
                        && (transaction.state().dataRecords().get(mount.path()) != null || makeRoom())) {
                    put(HostPathCopies.withReport(transaction.state(), task, mount, found));
                }
            }
        }
    }

    private boolean makeRoom() {
        if (transaction.state().dataRecords().size() < RECORDS_MAX) {
            return true;
        }
        String oldest = index.longestUnused();
        if (oldest != null) {
            transaction.remove(Kind.DATA, oldest);
            index.refresh(transaction.state(), oldest);
        }
        return oldest != null;
    }

    /** Ends the uses for which a service no longer has a mount or a task. */
    void reconcile(String serviceId) {
        List<String> sources = index.usedBy(serviceId);
        if (sources.isEmpty()) {
            return;
        }
        ClusterState state = transaction.state();
        Service service = state.services().get(serviceId);
        Set<Long> slots = new HashSet<>();
        Set<String> nodeIds = new HashSet<>();
        for (Task task : state.tasksOfService(serviceId)) {
            if (task.getDesiredState() != TaskState.REMOVE) {
                slots.add(task.getSlot());
            }
            if (TaskStates.isDesired(task)) {
                nodeIds.add(task.getNodeId());
            }
        }
        for (String source : sources) {
            change(source, use -> {
                if (!use.getServiceId().equals(serviceId)) {
                    return use;
                }
                DataMount mount = service == null ? null : mountOf(service, source, use);
                if (mount == null || (use.getSlot() != 0 && !slots.contains(use.getSlot()))) {
                    return use.toBuilder().clearServiceId().build();
                }
                if (!use.getPerNode() || mount.perNode() || nodeIds.size() != 1 || nodeIds.contains("")) {
                    return use;
                }
                // Of several replicas, one is left.
                return nodeIds.contains(use.getNodeId())
                        ? use.toBuilder().clearPerNode().build()
                        : inState(use, DataUse.State.RELEASED);
            });
        }
    }

    private static @Nullable DataMount mountOf(Service service, String source, DataUse use) {
        if (service.getSpec().hasReplicated()
                && service.getSpec().getReplicated().getReplicas() == 0) {
            return null;
        }
        return DataMount.of(service, use.getSlot()).stream()
                .filter(mount -> mount.source().equals(source) && mount.isSameAs(use))
                .findFirst()
                .orElse(null);
    }

    /** Passes the uses of a volume's data on to its new name, except for the mounts that have used that already. */
    void renamed(VolumeRecord old) {
        ClusterState state = transaction.state();
        Predicate<DataUse> moved =
                use -> use.getPinned() || use.getNodeId().equals(old.getRename().getNodeId());
        List<DataUse> known = DataRecords.uses(state, old.getRenamedTo());
        List<DataUse> uses = Stream.concat(
                        DataRecords.uses(state, old.getName()).stream()
                                .filter(moved.and(DataRecords::isLatestCopy))
                                .filter(use ->
                                        known.stream().map(DataMount.Key::of).noneMatch(DataMount.Key.of(use)::equals))
                                .limit(USES_MAX - known.size())
                                .map(use -> use.toBuilder()
                                        .clearServiceId()
                                        .clearPerNode()
                                        .setPinned(true)
                                        .build()),
                        known.stream())
                .toList();
        DataRecords.forget(transaction, old.getName(), moved);
        index.refresh(transaction.state(), old.getName());
        DataRecord data = transaction.state().dataRecords().get(old.getRenamedTo());
        if (data != null) {
            put(DataRecords.withUses(data, uses));
        } else if (!uses.isEmpty() && makeRoom()) {
            put(DataRecord.newBuilder()
                    .setSource(old.getRenamedTo())
                    .addAllUses(uses)
                    .build());
        }
    }

    /** Records that a node has rejected a task because it lacks a host path. */
    void missing(String source, String nodeId) {
        change(
                source,
                use -> use.getNodeId().equals(nodeId) && DataRecords.isLatestCopy(use)
                        ? use.toBuilder().setMissing(true).build()
                        : use);
    }

    private DataUse inState(DataUse use, DataUse.State state) {
        return use.toBuilder()
                .setState(state)
                .setSince(ProtoTimes.timestamp(now))
                .clearServiceId()
                .build();
    }

    private void change(String source, UnaryOperator<DataUse> change) {
        DataRecord data = transaction.state().dataRecords().get(source);
        if (data != null) {
            put(DataRecords.withUses(
                    data, data.getUsesList().stream().map(change).toList()));
        }
    }

    void put(DataRecord data) {
        DataRecords.put(transaction, data);
        index.refresh(transaction.state(), data.getSource());
    }
}
