/** The floating address: an election over ARP, and its driver. */
@NullMarked
package io.skep.network.floating;

import org.jspecify.annotations.NullMarked;
