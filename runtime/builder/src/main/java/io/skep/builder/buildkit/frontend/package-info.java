/**
 * Adapts the Dockerfile frontend to BuildKit: options, contexts, lint results, and errors.
 *
 * <p>Start with {@link FrontendOptions} and {@link SessionContext}.
 */
@NullMarked
package io.skep.builder.buildkit.frontend;

import org.jspecify.annotations.NullMarked;
