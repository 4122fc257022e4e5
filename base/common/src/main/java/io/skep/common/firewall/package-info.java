/**
 * Reads a host's firewall rules, for the daemon and the client.
 *
 * <p>Start with {@link InputRules}.
 */
@NullMarked
package io.skep.common.firewall;

import org.jspecify.annotations.NullMarked;
