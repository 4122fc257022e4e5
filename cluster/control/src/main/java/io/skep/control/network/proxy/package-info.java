/**
 * The HTTPS proxy's settings, and the routes that service labels define.
 *
 * <ul>
 *   <li>{@link ProxyLabels}, {@link ProxyResolver}, {@link RouteTable}: services' labels to HTTPS routes.
 *   <li>{@link ProbeLabel}, {@link RouteProbes}, {@link ProbeRing}: what is probed, and by which node.
 * </ul>
 */
@NullMarked
package io.skep.control.network.proxy;

import org.jspecify.annotations.NullMarked;
