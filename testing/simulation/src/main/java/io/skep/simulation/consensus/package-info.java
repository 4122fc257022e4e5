/**
 * A simulated replicated log that uses all the freedom which the {@code Consensus} contract allows.
 *
 * <p>Start with {@link SimulatedConsensus}.
 */
@NullMarked
package io.skep.simulation.consensus;

import org.jspecify.annotations.NullMarked;
