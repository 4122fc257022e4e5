package io.skep.node;

import io.skep.common.NodeCondition;
import io.skep.node.SwarmAddresses.HostPort;
import io.skep.node.SwarmDirectory.Setup;
import java.net.InetAddress;
import java.util.List;

/**
 * The addresses that a node currently uses.
 *
 * @param setup the setup with these addresses, to be stored
 * @param problems conditions for addresses that the host has lost and the node cannot replace
 */
record NodeLocation(Setup setup, HostPort listen, HostPort advertise, List<NodeCondition> problems) {
    NodeLocation {
        problems = List.copyOf(problems);
    }

    InetAddress dataPath() {
        return setup.dataPathAddress().isEmpty() ? advertise.host() : InetAddress.ofLiteral(setup.dataPathAddress());
    }
}
