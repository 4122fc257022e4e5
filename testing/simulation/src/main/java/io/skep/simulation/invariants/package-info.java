/**
 * The invariants that are checked after every committed entry, request and container event.
 *
 * <p>Start with {@link Invariants}.
 */
@NullMarked
package io.skep.simulation.invariants;

import org.jspecify.annotations.NullMarked;
