package io.skep.network.service;

import java.util.Set;

/**
 * The tasks that this node's routing mesh sends the connections of a {@link ProxyBackend} to.
 *
 * @param addresses their addresses and ports in the mesh
 * @param onDocker whether any of them runs on a Docker Engine
 * @param revision changes whenever a task is added or withdrawn, even if its successor has the same address
 */
public record ProxyTargets(Set<String> addresses, boolean onDocker, long revision) {
    public ProxyTargets {
        addresses = Set.copyOf(addresses);
    }
}
