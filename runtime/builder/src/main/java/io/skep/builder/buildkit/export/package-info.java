/**
 * Exports build results and attestations, and imports and exports the build cache.
 *
 * <p>Start with {@link Exporters}, {@link ImageWriter} and {@link Provenance}.
 */
@NullMarked
package io.skep.builder.buildkit.export;

import org.jspecify.annotations.NullMarked;
