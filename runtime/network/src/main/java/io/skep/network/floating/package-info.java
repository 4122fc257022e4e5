/**
 * The floating address: an election over ARP, and its driver.
 *
 * <p>The election needs no quorum. {@code FloatingAddressService} in the module {@code node} runs it on healthy
 * managers. Start with {@link AddressElection}, {@link AddressCandidate} and {@link FloatingLink}.
 */
@NullMarked
package io.skep.network.floating;

import org.jspecify.annotations.NullMarked;
