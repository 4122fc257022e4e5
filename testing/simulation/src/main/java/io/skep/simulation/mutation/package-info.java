/**
 * Tests the simulation itself with planted bugs and generated mutants.
 *
 * <p>Start with {@link PlantedBug} and {@link MutationTesting}.
 */
@NullMarked
package io.skep.simulation.mutation;

import org.jspecify.annotations.NullMarked;
