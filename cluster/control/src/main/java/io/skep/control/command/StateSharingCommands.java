package io.skep.control.command;

import io.skep.control.model.CommandException;
import io.skep.control.model.Lookups;
import io.skep.control.model.NodeCapabilities;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.CommandResult;
import io.skep.wire.Node;
import io.skep.wire.ShareState;
import java.util.List;

/** Handles the command that lets workers keep an encrypted copy of the cluster state. */
final class StateSharingCommands {
    private StateSharingCommands() {}

    static CommandResult share(Transaction transaction, ShareState command) {
        if (!command.hasKey()) {
            for (Node node : transaction.state().nodes().values()) {
                if (node.hasSharedStateKey()) {
                    transaction.put(
                            Kind.NODE, node.toBuilder().clearSharedStateKey().build());
                }
            }
            return CommandResult.getDefaultInstance();
        }
        List<Node> nodes = command.getNodeIdsList().stream()
                .distinct()
                .map(id -> Lookups.require(transaction.state(), Kind.NODE, id))
                .toList();
        for (Node node : nodes) {
            if (!NodeCapabilities.isSkep(node)) {
                throw new CommandException(
                        CommandException.Code.FAILED_PRECONDITION,
                        "node " + DisplayFormat.name(node)
                                + " cannot keep the cluster state, because it runs Docker Engine; choose a Skep node");
            }
        }
        nodes.forEach(node -> transaction.put(
                Kind.NODE, node.toBuilder().setSharedStateKey(command.getKey()).build()));
        return CommandResult.getDefaultInstance();
    }
}
