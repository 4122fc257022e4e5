/**
 * Runs builds for other platforms on other nodes of the cluster.
 *
 * <p>Start with {@link RemoteBuild} and {@link SessionRelay}.
 */
@NullMarked
package io.skep.builder.buildkit.remote;

import org.jspecify.annotations.NullMarked;
