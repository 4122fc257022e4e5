/** Records builds for {@code docker buildx history}. */
@NullMarked
package io.skep.builder.buildkit.history;

import org.jspecify.annotations.NullMarked;
