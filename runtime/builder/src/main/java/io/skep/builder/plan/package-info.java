/** Converts a parsed Dockerfile into a graph of build steps and an image configuration. */
@NullMarked
package io.skep.builder.plan;

import org.jspecify.annotations.NullMarked;
