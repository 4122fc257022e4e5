/**
 * Implements COPY and ADD: selects source files, hashes them for cache keys, and copies them.
 *
 * <p>Start with {@link FileCopier} and {@link ContentHasher}.
 */
@NullMarked
package io.skep.builder.copy;

import org.jspecify.annotations.NullMarked;
