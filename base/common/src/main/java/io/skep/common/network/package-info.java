/**
 * Addresses, network settings and firewall advice, which the daemon and the client share.
 *
 * <p>Start with {@link Subnet}, {@link NetworkSettings} and {@link FirewallAdvice}.
 */
@NullMarked
package io.skep.common.network;

import org.jspecify.annotations.NullMarked;
