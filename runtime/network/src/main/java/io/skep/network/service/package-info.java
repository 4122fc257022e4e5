/**
 * Service load balancing: virtual IPs inside containers, the routing mesh, and the userland proxy.
 *
 * <p>Start with {@link VipLoadBalancer}, {@link RoutingMesh} and {@link PortRelay}.
 */
@NullMarked
package io.skep.network.service;

import org.jspecify.annotations.NullMarked;
