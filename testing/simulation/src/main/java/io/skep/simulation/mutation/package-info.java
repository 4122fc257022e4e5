/** Tests the simulation itself with planted bugs and generated mutants. */
@NullMarked
package io.skep.simulation.mutation;

import org.jspecify.annotations.NullMarked;
