/** Endpoints for cluster objects: swarm, nodes, services, tasks, secrets, configs and networks. */
@NullMarked
package io.skep.api.swarm;

import org.jspecify.annotations.NullMarked;
