/** Runs builds for other platforms on other nodes of the cluster. */
@NullMarked
package io.skep.builder.buildkit.remote;

import org.jspecify.annotations.NullMarked;
