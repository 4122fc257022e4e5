/** Frees disk space by removing unused images and build cache. */
@NullMarked
package io.skep.engine.gc;

import org.jspecify.annotations.NullMarked;
