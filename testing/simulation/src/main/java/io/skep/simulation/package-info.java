/**
 * Deterministic simulation of the control plane on one thread, in virtual time, with seeded fault injection.
 *
 * <p>Start with {@link Simulate}.
 */
@NullMarked
package io.skep.simulation;

import org.jspecify.annotations.NullMarked;
