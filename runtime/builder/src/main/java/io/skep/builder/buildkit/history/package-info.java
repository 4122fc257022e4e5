/**
 * Records builds for {@code docker buildx history}.
 *
 * <p>Start with {@link BuildHistory}.
 */
@NullMarked
package io.skep.builder.buildkit.history;

import org.jspecify.annotations.NullMarked;
