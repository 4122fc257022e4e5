/**
 * Network settings and firewall advice, which the daemon and the client share.
 *
 * <p>Start with {@link NetworkSettings} and {@link FirewallAdvice}.
 */
@NullMarked
package io.skep.common.network;

import org.jspecify.annotations.NullMarked;
