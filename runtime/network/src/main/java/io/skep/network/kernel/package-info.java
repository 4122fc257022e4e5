/** What the kernel does for networks: namespaces, links, addresses, routes, the packet filter, ports. */
@NullMarked
package io.skep.network.kernel;

import org.jspecify.annotations.NullMarked;
