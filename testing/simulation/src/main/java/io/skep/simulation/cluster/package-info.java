/** Assembles a cluster from the production classes, executes a plan, and checks the final state. */
@NullMarked
package io.skep.simulation.cluster;

import org.jspecify.annotations.NullMarked;
