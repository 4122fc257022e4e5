/** Service load balancing: virtual IPs inside containers, the routing mesh, and the userland proxy. */
@NullMarked
package io.skep.network.service;

import org.jspecify.annotations.NullMarked;
