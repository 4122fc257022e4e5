package io.skep.control.command;

import io.skep.common.network.FloatingAddressSyntax;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.Lookups;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Cluster;
import io.skep.wire.CommandResult;
import io.skep.wire.Node;
import io.skep.wire.SetFloatingAddress;

/** Handles the command that sets or removes the floating address. */
public final class FloatingAddressCommands {
    private FloatingAddressCommands() {}

    static CommandResult set(Transaction transaction, SetFloatingAddress change) {
        Cluster cluster = Lookups.requireCluster(transaction.state());
        String address = change.getAddress();
        if (!address.equals(cluster.getFloatingAddress())) {
            if (!address.isEmpty()) {
                validate(transaction.state(), address);
            }
            transaction.put(
                    Kind.CLUSTER,
                    cluster.toBuilder().setFloatingAddress(address).build());
        }
        return CommandResult.getDefaultInstance();
    }

    /** Rejects an invalid address, and that of a node, which a probe would miss while the node is off. */
    public static void validate(ClusterState state, String address) {
        try {
            var _ = FloatingAddressSyntax.parse(address);
        } catch (IllegalArgumentException e) {
            throw new CommandException(Code.INVALID_ARGUMENT, String.valueOf(e.getMessage()));
        }
        for (Node node : state.nodes().values()) {
            if (node.getStatus().getAddr().equals(address)
                    || node.getDescription().getAddressesList().contains(address)) {
                throw rejection(address, "the address is in use by node " + DisplayFormat.name(node));
            }
        }
    }

    public static CommandException rejection(String address, String cause) {
        return new CommandException(
                Code.INVALID_ARGUMENT,
                "failed to set floating address " + address + ": " + cause
                        + "; choose an unused address in the managers' subnet, outside the DHCP range");
    }
}
