/**
 * Endpoints for cluster objects: swarm, nodes, services, tasks, secrets, configs and networks.
 *
 * <p>Start with {@link SwarmEndpoints} and {@link ServiceEndpoints}.
 */
@NullMarked
package io.skep.api.swarm;

import org.jspecify.annotations.NullMarked;
