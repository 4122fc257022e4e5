/**
 * Converts a parsed Dockerfile into a graph of build steps and an image configuration.
 *
 * <p>Start with {@link Planner} and {@link BuildPlan}.
 */
@NullMarked
package io.skep.builder.plan;

import org.jspecify.annotations.NullMarked;
