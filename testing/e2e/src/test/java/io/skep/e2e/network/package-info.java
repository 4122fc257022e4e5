/** Overlay networks, published ports, DNS and the repair of host state. */
@NullMarked
package io.skep.e2e.network;

import org.jspecify.annotations.NullMarked;
