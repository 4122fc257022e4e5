/** A simulated replicated log that uses all the freedom which the {@code Consensus} contract allows. */
@NullMarked
package io.skep.simulation.consensus;

import org.jspecify.annotations.NullMarked;
