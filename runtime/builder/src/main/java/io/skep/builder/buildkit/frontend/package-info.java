/** Adapts the Dockerfile frontend to BuildKit: options, contexts, lint results, and errors. */
@NullMarked
package io.skep.builder.buildkit.frontend;

import org.jspecify.annotations.NullMarked;
