package io.skep.node;

import io.skep.agent.exec.TaskExecutor;
import io.skep.backup.restic.ResticDirectories;
import io.skep.common.NodeConditions;
import io.skep.common.network.NetworkSettings;
import io.skep.proxy.NodeProxy;
import io.skep.wire.GenericResource;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The settings and dependencies of the swarm node.
 *
 * @param dataRoot the daemon's data directory; the node stores its state under {@code swarm}
 * @param version the Skep version
 * @param labels the engine labels; a supplier, because they can be reloaded
 * @param genericResources the resources that services can reserve
 * @param executor runs this node's tasks; null if it runs none
 * @param withoutExecutor the reason why this node runs no tasks, in ASCII; ignored if it has an executor
 * @param defaultAdvertiseAddress the address or interface to advertise if init or join gives none, or empty
 * @param advertiseAddress the address that replaces the stored advertise address at the next start, or empty
 * @param managerHints additional host:port addresses at which to look for managers
 * @param networks those of the engine
 * @param lanInterface the interface whose addresses LAN DNS gives for this node; empty for the advertised one
 * @param lanNames the LAN DNS service; null if disabled
 * @param proxy the HTTPS proxy; null if this node runs no containers
 * @param calls handles managers' requests for this node's containers
 * @param dockerDataRoot the data-root of a Docker Engine on this host that should reach the cluster's registry
 * @param backupInterval the shortest time between a manager's local backups; zero disables them
 * @param conditions this node's conditions, which it reports to the managers
 * @param startTime how long the daemon took to get this far in its start
 */
public record NodeSettings(
        Path dataRoot,
        Path execRoot,
        String version,
        Supplier<Map<String, String>> labels,
        List<GenericResource> genericResources,
        @Nullable TaskExecutor executor,
        String withoutExecutor,
        String defaultAdvertiseAddress,
        String advertiseAddress,
        List<String> managerHints,
        NetworkSettings networks,
        String lanInterface,
        @Nullable LanDnsService lanNames,
        @Nullable NodeProxy proxy,
        NodeCallResponder calls,
        Optional<Path> dockerDataRoot,
        Duration backupInterval,
        NodeConditions conditions,
        TrustedClock clock,
        Duration startTime) {
    public NodeSettings {
        genericResources = List.copyOf(genericResources);
        managerHints = List.copyOf(managerHints);
    }

    ResticDirectories restic() {
        return ResticDirectories.of(dataRoot, execRoot);
    }
}
