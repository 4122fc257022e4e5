/**
 * Overlay networks on this node: VXLAN, encryption and service discovery through gossip.
 *
 * <p>Start with {@link ClusterNetworks}, {@link IngressNetwork}, {@link ServiceAnnouncer}, {@link RemoteEndpoints} and
 * {@link LostEndpoints}.
 */
@NullMarked
package io.skep.network.overlay;

import org.jspecify.annotations.NullMarked;
