/** Generates the plan of a run from its seed: cluster size, operations, faults and service specs. */
@NullMarked
package io.skep.simulation.workload;

import org.jspecify.annotations.NullMarked;
