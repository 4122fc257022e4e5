/**
 * Allocation of subnets, VXLAN IDs, addresses, virtual IPs and published ports.
 *
 * <p>Start with {@link Allocator} and {@link FormerAddresses}.
 */
@NullMarked
package io.skep.control.network.allocator;

import org.jspecify.annotations.NullMarked;
