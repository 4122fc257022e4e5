/**
 * Probes of the network paths between the nodes of a swarm.
 *
 * <p>They raise {@code data_path} conditions. Start with {@link DataPathMonitor}.
 */
@NullMarked
package io.skep.network.probe;

import org.jspecify.annotations.NullMarked;
