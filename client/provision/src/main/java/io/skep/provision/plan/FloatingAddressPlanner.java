package io.skep.provision.plan;

import io.skep.common.network.Subnet;
import io.skep.provision.host.HostFacts;
import io.skep.provision.host.MachineFacts.LinkSubnet;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.inventory.InventoryHost;
import java.net.InetAddress;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** Plans {@code floating-address}: the cluster's setting, the managers' certificates and the docker context. */
final class FloatingAddressPlanner {
    private final Inventory inventory;
    private final Observation observed;
    private final String address;

    FloatingAddressPlanner(Inventory inventory, Observation observed) {
        this.inventory = inventory;
        this.observed = observed;
        this.address = inventory.floatingAddress();
    }

    /** Returns the names of a host's API certificate, given its own. */
    List<String> certificateNames(InventoryHost host, List<String> own) {
        return address.isEmpty() || !host.isManager()
                ? own
                : Stream.concat(own.stream(), Stream.of(address)).toList();
    }

    /** Returns the description of the step that sets the address, if that is needed. */
    Optional<String> step() {
        return address.isEmpty() || isSet()
                ? Optional.empty()
                : Optional.of("set the floating address " + address + ", and use it in the docker context "
                        + inventory.name());
    }

    /** Checks the address against the hosts. A later step probes for other devices. */
    Optional<String> problem() {
        if (step().isEmpty()) {
            return Optional.empty();
        }
        InetAddress floating = Subnet.address(address);
        boolean onLan = false;
        for (Map.Entry<InventoryHost, HostFacts> host : observed.hosts().entrySet()) {
            for (LinkSubnet own : host.getValue().machine().addresses()) {
                if (own.subnet().address().equals(floating)) {
                    return Optional.of("floating-address " + address + " is in use by "
                            + host.getKey().name() + "; choose an unused address");
                }
                onLan |= host.getKey().isManager() && own.subnet().network().contains(floating);
            }
        }
        return onLan || observed.failed().keySet().stream().anyMatch(InventoryHost::isManager)
                ? Optional.empty()
                : Optional.of("floating-address " + address
                        + " is outside the LAN; choose an address in the managers' subnet");
    }

    /**
     * Returns the endpoint of the cluster's context once the address is set. Until then, and before a restore, the
     * context needs a manager's own address.
     */
    Optional<String> endpoint(LocalState local) {
        if (address.isEmpty()) {
            return Optional.empty();
        }
        String endpoint = "tcp://" + AddressPlanner.withPort(address, DaemonSettings.API_PORT);
        boolean leaderless = observed.cluster() == null
                && observed.hosts().entrySet().stream()
                        .anyMatch(host ->
                                host.getKey().isManager() && host.getValue().isMember());
        return isSet() || (leaderless && endpoint.equals(local.contexts().get(inventory.name())))
                ? Optional.of(endpoint)
                : Optional.empty();
    }

    private boolean isSet() {
        ClusterFacts cluster = observed.cluster();
        return cluster != null && cluster.floatingAddress().equals(address);
    }
}
