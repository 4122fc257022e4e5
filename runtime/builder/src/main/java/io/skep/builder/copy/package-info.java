/** Implements COPY and ADD: selects source files, hashes them for cache keys, and copies them. */
@NullMarked
package io.skep.builder.copy;

import org.jspecify.annotations.NullMarked;
