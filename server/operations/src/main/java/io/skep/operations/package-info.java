/**
 * The work on apps and their data that endpoints and the leader start. This package gives it access to the cluster, the
 * engine and other nodes.
 *
 * <p>Start with {@link ClusterProvider}, {@link EngineProvider}, {@link NodeRequests} and {@link ActivityTurns}.
 */
@NullMarked
package io.skep.operations;

import org.jspecify.annotations.NullMarked;
