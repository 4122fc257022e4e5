/** Allocation of subnets, VXLAN IDs, addresses, virtual IPs and published ports. */
@NullMarked
package io.skep.control.allocator;

import org.jspecify.annotations.NullMarked;
