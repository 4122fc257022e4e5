/**
 * Executes build plans with the build cache, and serves classic (non-BuildKit) builds.
 *
 * <p>Start with {@link Builder} and {@link ClassicBuild}.
 */
@NullMarked
package io.skep.builder;

import org.jspecify.annotations.NullMarked;
