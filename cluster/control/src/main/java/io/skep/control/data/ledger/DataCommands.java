package io.skep.control.data.ledger;

import io.skep.control.data.DataRecords;
import io.skep.control.data.bind.BindSources;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.store.Transaction;
import io.skep.wire.DataRecord;
import io.skep.wire.DataUse;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/** Releases and forgets remembered data that is not pinned. Neither deletes anything. */
public final class DataCommands {
    private DataCommands() {}

    /**
     * Lets tasks start without the copies that no task is using, and accepts that tasks have done so.
     *
     * @throws CommandException if there is no such copy
     */
    public static void release(Transaction transaction, Instant now, String source) {
        boolean releasedPath = HostPathCopies.release(transaction, source);
        ClusterState state = transaction.state();
        DataRecord data = require(state, source);
        List<DataUse> uses = new ArrayList<>();
        DataUse running = null;
        for (DataUse use : data.getUsesList()) {
            if (use.getState() == DataUse.State.RELEASED) {
                uses.add(use);
            } else if (DataRecords.hasTask(state, use)) {
                running = use;
                uses.add(use);
            } else if (state.nodes().get(use.getNodeId()) != null) {
                uses.add(use.toBuilder()
                        .setState(DataUse.State.RELEASED)
                        .setSince(ProtoTimes.timestamp(now))
                        .clearServiceId()
                        .build());
            }
        }
        if (running != null
                && !releasedPath
                && uses.stream().noneMatch(use -> use.getState() == DataUse.State.RELEASED)
                && uses.equals(data.getUsesList())) {
            throw inUse(state, source, running, "no task waits for it");
        }
        for (DataUse use : uses) {
            if (use.getState() == DataUse.State.RELEASED
                    && uses.stream()
                            .noneMatch(other ->
                                    other.getNodeId().equals(use.getNodeId()) && DataRecords.isLatestCopy(other))) {
                BindSources.forget(transaction, use.getNodeId(), source);
            }
        }
        DataRecords.put(transaction, DataRecords.withUses(data, uses));
    }

    /**
     * Forgets the copy on a node, or all copies if the node ID is empty.
     *
     * @throws CommandException if a task uses one of them
     */
    public static void forget(Transaction transaction, String source, String nodeId) {
        ClusterState state = transaction.state();
        for (DataUse use : require(state, source).getUsesList()) {
            if (isOn(use, nodeId) && DataRecords.hasTask(state, use)) {
                throw inUse(state, source, use, "remove the service or its mount first");
            }
        }
        for (DataUse use : DataRecords.uses(state, source)) {
            if (isOn(use, nodeId)) {
                BindSources.forget(transaction, use.getNodeId(), source);
            }
        }
        DataRecords.forget(transaction, source, use -> isOn(use, nodeId));
        HostPathCopies.forget(
                transaction,
                source,
                copy -> nodeId.isEmpty() || copy.getNodeId().equals(nodeId));
    }

    private static boolean isOn(DataUse use, String nodeId) {
        return nodeId.isEmpty() || use.getNodeId().equals(nodeId);
    }

    private static DataRecord require(ClusterState state, String source) {
        DataRecord data = state.dataRecords().get(source);
        if (data == null) {
            throw new CommandException(
                    Code.NOT_FOUND,
                    "no stack is known to have used " + DataRecords.title(source) + "; see \"skep status\"");
        }
        return data;
    }

    private static CommandException inUse(ClusterState state, String source, DataUse use, String advice) {
        return new CommandException(
                Code.FAILED_PRECONDITION,
                DataRecords.title(source) + " is in use by service " + use.getService() + " on node "
                        + DataRecords.nodeName(state, use) + "; " + advice);
    }
}
