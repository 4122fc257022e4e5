/**
 * The swarm networks of this node's tasks and standalone containers.
 *
 * <p>Start with {@link TaskNetworks} and {@link NodeNetworkConfigurer}.
 */
@NullMarked
package io.skep.task.network;

import org.jspecify.annotations.NullMarked;
