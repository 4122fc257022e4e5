/**
 * Forwarding of container requests and builds from a manager to other nodes.
 *
 * <p>Start with {@link RemoteContainers}.
 */
@NullMarked
package io.skep.api.remote;

import org.jspecify.annotations.NullMarked;
