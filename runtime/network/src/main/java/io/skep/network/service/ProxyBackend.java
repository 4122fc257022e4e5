package io.skep.network.service;

import io.skep.common.network.Subnet;
import java.net.InetAddress;
import org.jspecify.annotations.Nullable;

/**
 * A block of loopback addresses at which this node's HTTPS proxy reaches the tasks of a service, through the routing
 * mesh. All addresses and TCP ports of a block are equivalent; the proxy cycles through the addresses to limit the
 * reuse of its connections.
 *
 * @param block the number of the block, below {@link #BLOCKS}
 * @param targetPort the port in the tasks
 * @param extraPort whether that is another than the service's main port. A task on a Skep node that lacks the main port
 *     gets the connections on its own main port, as during an update that changes it
 * @param sticky whether each of the first {@link #SLOTS} addresses stands for one task instead, the same on all nodes
 * @param standalone null unless a standalone container takes the place of the tasks
 */
public record ProxyBackend(
        int block,
        int targetPort,
        boolean extraPort,
        boolean sticky,
        @Nullable Standalone standalone) {
    public static final int SLOTS = 128;
    public static final Subnet RANGE = Subnet.parse("127.128.0.0/10");
    public static final int BLOCK_SIZE = 512;
    public static final int BLOCKS = 8192;

    static final String BLOCK_MASK = "255.255.254.0";

    /**
     * Where other nodes reach a standalone container.
     *
     * @param node the advertised address of its node
     */
    public record Standalone(InetAddress node, int tunnelPort) {}

    public ProxyBackend(int block, int targetPort) {
        this(block, targetPort, false, false, null);
    }

    /** Returns the service of a backend's id, which is {@code SERVICE} or {@code SERVICE/DETAIL}. */
    public static String serviceId(String backendId) {
        return backendId.split("/", 2)[0];
    }

    /** Returns the first address of the block. */
    public InetAddress address() {
        return RANGE.at((long) block * BLOCK_SIZE);
    }
}
