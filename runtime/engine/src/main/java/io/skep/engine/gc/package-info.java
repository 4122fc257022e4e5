/**
 * Frees disk space by removing unused images and build cache.
 *
 * <p>Start with {@link DiskCollector} and {@link EngineGarbage}.
 */
@NullMarked
package io.skep.engine.gc;

import org.jspecify.annotations.NullMarked;
