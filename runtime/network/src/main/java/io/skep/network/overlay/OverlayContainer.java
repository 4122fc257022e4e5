package io.skep.network.overlay;

import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.service.ServiceNetwork;
import java.net.InetAddress;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** A local container on overlay networks, with the state that {@link ServiceNetwork} needs. Guarded by its owner. */
final class OverlayContainer {
    final NetworkNamespace namespace;
    final Set<String> networks = new HashSet<>();

    /** Its address in the network for published ports, or null when it is not there. */
    @Nullable
    InetAddress ingress;

    List<ServiceNetwork.Port> ports = List.of();

    /** Whether it works with what an earlier process told it, until others have told this one what they know. */
    boolean adopted;

    OverlayContainer(NetworkNamespace namespace) {
        this.namespace = namespace;
    }

    ServiceNetwork.Attachment attachment() {
        return new ServiceNetwork.Attachment(namespace, networks, ingress, ports);
    }
}
