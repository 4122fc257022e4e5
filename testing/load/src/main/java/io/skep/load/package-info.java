/**
 * The load generator: simulated agents that measure the cost of a large cluster to Skep or Docker managers.
 *
 * <p>Start with {@link LoadRun} and {@link LoadAgent}.
 */
@NullMarked
package io.skep.load;

import org.jspecify.annotations.NullMarked;
