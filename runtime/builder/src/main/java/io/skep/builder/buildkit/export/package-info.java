/** Exports build results and attestations, and imports and exports the build cache. */
@NullMarked
package io.skep.builder.buildkit.export;

import org.jspecify.annotations.NullMarked;
