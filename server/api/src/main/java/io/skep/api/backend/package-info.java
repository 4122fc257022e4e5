/**
 * Access from endpoints to this node, its engine and the cluster, and lookup of objects by name or ID.
 *
 * <p>Start with {@link ClusterProvider}, {@link EngineProvider} and {@link ForwardedCall}.
 */
@NullMarked
package io.skep.api.backend;

import org.jspecify.annotations.NullMarked;
