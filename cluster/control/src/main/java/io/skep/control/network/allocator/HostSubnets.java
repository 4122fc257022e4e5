package io.skep.control.network.allocator;

import io.skep.common.network.Subnet;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import java.util.ArrayList;
import java.util.List;

/** Finds the subnets in use on the nodes' hosts, which overlay networks must not overlap. */
public final class HostSubnets {
    private HostSubnets() {}

    static List<Subnet> of(ClusterState state) {
        return state.nodes().values().stream()
                .flatMap(node -> of(node).stream())
                .distinct()
                .toList();
    }

    /** Returns the routes that a node reports and its address, which is all that is known of a Docker Engine. */
    public static List<Subnet> of(Node node) {
        List<String> texts = new ArrayList<>(node.getDescription().getRoutesList());
        texts.add(node.getStatus().getAddr() + "/32");
        List<Subnet> subnets = new ArrayList<>();
        for (String text : texts) {
            try {
                Subnet subnet = Subnet.parseNetwork(text);
                if (subnet.isIpv4()) {
                    subnets.add(subnet);
                }
            } catch (IllegalArgumentException _) {
                // A node that has not registered has no address yet.
            }
        }
        return subnets;
    }
}
