/**
 * The deterministic environment of a run: virtual time, hosts, processes, executors, the network and gRPC.
 *
 * <p>Start with {@link VirtualTime} and {@link SimulatedNetwork}.
 */
@NullMarked
package io.skep.simulation.environment;

import org.jspecify.annotations.NullMarked;
