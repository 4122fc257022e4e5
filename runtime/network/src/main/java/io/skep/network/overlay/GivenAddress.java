package io.skep.network.overlay;

import java.net.InetAddress;

/**
 * An address that managers gave somebody in a network.
 *
 * @param owner as users call it, such as web.1
 * @param runs whether names and services should lead there
 */
public record GivenAddress(String networkId, InetAddress address, String owner, boolean runs) {}
