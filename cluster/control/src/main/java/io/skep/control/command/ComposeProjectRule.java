package io.skep.control.command;

import io.skep.common.text.ShellWords;
import io.skep.control.data.mount.MountData;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.Nodes;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.Service;

/** Keeps a stack from becoming a second writer beside the containers that Docker Compose runs for the same project. */
final class ComposeProjectRule {
    private ComposeProjectRule() {}

    /** Checks a service that is about to be created or started. */
    static void check(ClusterState state, Service service) {
        String stack = StackUpdates.stackOf(service);
        if (stack.isEmpty() || MountData.of(state, service).stream().noneMatch(MountData::isWritableData)) {
            return;
        }
        for (Node node : state.nodes().values()) {
            if (!Nodes.isDown(node)
                    && node.getDescription().getComposeProjectsList().contains(stack)) {
                throw new CommandException(
                        Code.FAILED_PRECONDITION,
                        "Docker Compose runs project " + stack + " on node " + DisplayFormat.name(node)
                                + ", so its data would have two writers; run \"docker compose -p "
                                + ShellWords.quote(stack)
                                + " down\" there, which keeps its named volumes, and try again");
            }
        }
    }
}
