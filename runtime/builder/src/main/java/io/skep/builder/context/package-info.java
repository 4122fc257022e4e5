/**
 * Provides the inputs of a build: context directories and archives, remote sources, and secrets.
 *
 * <p>Start with {@link BuildContext} and {@link RemoteFetcher}.
 */
@NullMarked
package io.skep.builder.context;

import org.jspecify.annotations.NullMarked;
