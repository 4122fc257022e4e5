/** Probes of the network paths between the nodes of a swarm. */
@NullMarked
package io.skep.network.probe;

import org.jspecify.annotations.NullMarked;
