/**
 * Generates the plan of a run from its seed: cluster size, operations, faults and service specs.
 *
 * <p>Start with {@link Plan}, {@link Action} and {@link SpecGenerator}.
 */
@NullMarked
package io.skep.simulation.workload;

import org.jspecify.annotations.NullMarked;
