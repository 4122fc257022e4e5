package io.skep.task.container;

import io.skep.network.LocalNetwork;
import io.skep.wire.Network;

/** Tells the kinds of swarm network apart. */
public final class NetworkKinds {
    public static final String OVERLAY = "overlay";
    private static final String PREDEFINED = "com.docker.swarm.predefined";

    private NetworkKinds() {}

    /** Whether a network is predefined on every node, such as host. */
    static boolean isPredefined(Network network) {
        return "true".equals(network.getSpec().getAnnotations().getLabelsMap().get(PREDEFINED));
    }

    /** Whether a network uses a supported node-local driver, so that each node creates its own instance. */
    public static boolean isNodeLocal(Network network) {
        String driver = network.getSpec().getDriverConfig().getName();
        return !isPredefined(network) && (driver.equals(LocalNetwork.BRIDGE) || LocalNetwork.usesSubInterfaces(driver));
    }

    public static boolean isOverlay(Network network) {
        return !isPredefined(network) && network.getDriverState().getName().equals(OVERLAY);
    }
}
