/** Provides the inputs of a build: context directories and archives, remote sources, and secrets. */
@NullMarked
package io.skep.builder.context;

import org.jspecify.annotations.NullMarked;
