/** Streams and retains the progress of a build. */
@NullMarked
package io.skep.builder.buildkit.progress;

import org.jspecify.annotations.NullMarked;
