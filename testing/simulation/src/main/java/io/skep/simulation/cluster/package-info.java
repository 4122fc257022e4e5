/**
 * Assembles a cluster from the production classes, executes a plan, and checks the final state.
 *
 * <p>Start with {@link SimulatedCluster}, {@link FaultInjector} and {@link PlanShrinker}.
 */
@NullMarked
package io.skep.simulation.cluster;

import org.jspecify.annotations.NullMarked;
