/**
 * Kernel networking: namespaces, interfaces, addresses, routes, nftables, IPsec and ports.
 *
 * <p>Start with {@link NetworkNamespace}, {@link Netlink}, {@link Conntrack}, {@link Nftables}, {@link Firewall},
 * {@link Ipsec} and {@link PortReservations}.
 */
@NullMarked
package io.skep.network.kernel;

import org.jspecify.annotations.NullMarked;
