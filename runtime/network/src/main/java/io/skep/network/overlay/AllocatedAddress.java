package io.skep.network.overlay;

import java.net.InetAddress;

/**
 * An IP address that the managers have allocated on a network.
 *
 * @param owner display name, such as web.1
 * @param running whether DNS and load balancing should include the address
 */
public record AllocatedAddress(String networkId, InetAddress address, String owner, boolean running) {}
