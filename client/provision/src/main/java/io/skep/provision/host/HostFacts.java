package io.skep.provision.host;

import org.jspecify.annotations.Nullable;

/**
 * The observed state of a host.
 *
 * @param swarm null if the daemon is not running or does not respond
 */
public record HostFacts(
        MachineFacts machine, DaemonFacts daemon, @Nullable SwarmFacts swarm) {
    /** Returns whether the host is in a swarm, even if its daemon is stopped. */
    public boolean isMember() {
        return swarm == null
                ? !daemon.tls().swarmCa().isEmpty()
                : !swarm.state().equals("inactive");
    }

    /** Returns the node ID, or an empty string if it is unknown. */
    public String nodeId() {
        return swarm == null ? "" : swarm.nodeId();
    }
}
