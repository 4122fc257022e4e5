package io.skep.network.service;

import io.skep.common.Subnet;
import java.net.InetAddress;

/**
 * A block of loopback addresses at which this node's HTTPS proxy reaches the tasks of a service, through the routing
 * mesh. All addresses and TCP ports of a block are equivalent; the proxy cycles through the addresses to limit the
 * reuse of its connections.
 *
 * @param block the number of the block, below {@link #BLOCKS}
 * @param targetPort the port of tasks on Docker Engines; tasks on Skep nodes announce their own
 */
public record ProxyBackend(int block, int targetPort) {
    public static final Subnet RANGE = Subnet.parse("127.128.0.0/10");
    public static final int BLOCK_SIZE = 512;
    public static final int BLOCKS = 8192;

    static final String BLOCK_MASK = "255.255.254.0";

    /** Returns the first address of the block. */
    public InetAddress address() {
        return RANGE.at((long) block * BLOCK_SIZE);
    }
}
