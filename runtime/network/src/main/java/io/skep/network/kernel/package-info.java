/** Kernel networking: namespaces, interfaces, addresses, routes, nftables, IPsec and ports. */
@NullMarked
package io.skep.network.kernel;

import org.jspecify.annotations.NullMarked;
