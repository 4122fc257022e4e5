/** Executes build plans with the build cache, and serves classic (non-BuildKit) builds. */
@NullMarked
package io.skep.builder;

import org.jspecify.annotations.NullMarked;
