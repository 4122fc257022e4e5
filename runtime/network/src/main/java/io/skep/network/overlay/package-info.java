/** Overlay networks on this node: VXLAN, encryption and service discovery through gossip. */
@NullMarked
package io.skep.network.overlay;

import org.jspecify.annotations.NullMarked;
