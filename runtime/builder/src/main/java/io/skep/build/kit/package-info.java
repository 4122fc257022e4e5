/** Builds as BuildKit's clients ask for them: {@code docker build}, buildx, compose. */
@NullMarked
package io.skep.build.kit;

import org.jspecify.annotations.NullMarked;
