/**
 * {@code /skep/status} and {@code /skep/usage}: what needs attention, and the live resource usage of all nodes.
 *
 * <p>Start with {@link StatusEndpoints}, {@link UsageEndpoints} and {@link DaemonLogEndpoints}.
 */
@NullMarked
package io.skep.api.status;

import org.jspecify.annotations.NullMarked;
