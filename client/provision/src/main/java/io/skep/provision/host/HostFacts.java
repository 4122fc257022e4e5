package io.skep.provision.host;

import io.skep.http.ApiClient;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The observed state of a host.
 *
 * @param swarm null if the daemon is not running or does not respond
 * @param containers those of a Docker Engine that responds; Skep's outlive their daemon, and are not listed
 */
public record HostFacts(
        MachineFacts machine, DaemonFacts daemon, @Nullable SwarmFacts swarm, List<RunningContainer> containers) {
    static HostFacts ofDocker(MachineFacts machine, DaemonFacts daemon, ApiClient api) throws IOException {
        SwarmFacts swarm = machine.runningUnits().contains("docker") ? SwarmFacts.tryRead(api) : null;
        return new HostFacts(machine, daemon, swarm, swarm == null ? List.of() : RunningContainer.list(api));
    }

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
