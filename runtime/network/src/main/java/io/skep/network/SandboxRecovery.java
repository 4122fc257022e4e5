package io.skep.network;

import io.skep.common.EngineException;
import io.skep.engine.record.Sandbox;
import io.skep.engine.record.SandboxEndpoint;
import io.skep.network.kernel.Firewall;
import io.skep.network.kernel.NetworkNamespace;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Restores the sandboxes of running containers at engine start, and removes everything else that an engine left. */
final class SandboxRecovery {
    private static final Logger LOG = LoggerFactory.getLogger(SandboxRecovery.class);

    private final Networks networks;
    private final SandboxStore sandboxes;
    private final SandboxEndpoints endpoints;
    private final PortPublisher ports;
    private final SandboxDns dns;

    SandboxRecovery(
            Networks networks,
            SandboxStore sandboxes,
            SandboxEndpoints endpoints,
            PortPublisher ports,
            SandboxDns dns) {
        this.networks = networks;
        this.sandboxes = sandboxes;
        this.endpoints = endpoints;
        this.ports = ports;
        this.dns = dns;
    }

    /** @param running ids of the containers that should be running */
    void run(Set<String> running) throws IOException {
        Set<String> restored = new HashSet<>();
        Set<String> links = new HashSet<>();
        Set<String> networksInUse = new HashSet<>();
        Map<String, List<Firewall.PortMapping>> published = new HashMap<>();
        for (Sandbox sandbox : sandboxes.load()) {
            String id = sandbox.getContainerId();
            Path path = sandboxes.namespacePath(id);
            boolean hostMode = sandbox.getMode().equals(LocalNetwork.HOST);
            if (!running.contains(id) || !(hostMode || NetworkNamespace.existsAt(path))) {
                continue;
            }
            LiveSandbox live = new LiveSandbox(sandbox, hostMode ? null : NetworkNamespace.at(path));
            for (SandboxEndpoint endpoint : live.endpoints()) {
                restore(live, endpoint);
                links.add(endpoint.getHostLink());
                networksInUse.add(endpoint.getNetworkId());
            }
            ports.restore(live);
            networks.isolation().restore(live);
            sandboxes.add(live);
            restored.add(id);
            List<Firewall.PortMapping> mappings = PortPublisher.mappings(live);
            if (!mappings.isEmpty()) {
                published.put(id, mappings);
            }
        }
        links.remove("");
        sandboxes.deleteAllExcept(restored);
        networks.recover(links, published, networksInUse);
        for (LiveSandbox live : sandboxes.all()) {
            restoreProxyRoute(live);
            try {
                dns.restore(live);
            } catch (IOException e) {
                LOG.error(
                        "dns: failed to start the embedded server of container {}: {}",
                        live.containerName(),
                        e.getMessage());
            }
        }
    }

    private void restoreProxyRoute(LiveSandbox live) {
        try {
            new IngressAccess(networks.store()).restore(live);
        } catch (IOException e) {
            LOG.error(
                    "network: failed to add the route from container {} to the HTTPS proxy: {}",
                    live.containerName(),
                    e.getMessage());
        }
    }

    private void restore(LiveSandbox live, SandboxEndpoint endpoint) {
        try {
            endpoints.restore(live, endpoint);
        } catch (EngineException | IOException e) {
            LOG.error(
                    "network: failed to restore the endpoint of container {} on network {}: {}",
                    live.containerName(),
                    endpoint.getNetworkName(),
                    e.getMessage());
        }
    }
}
