/**
 * Streams and retains the progress of a build.
 *
 * <p>Start with {@link StatusFeed}.
 */
@NullMarked
package io.skep.builder.buildkit.progress;

import org.jspecify.annotations.NullMarked;
