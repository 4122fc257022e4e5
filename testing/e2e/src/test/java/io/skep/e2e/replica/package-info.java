/** Replicated volumes on real kernels, with their fault campaign and their benchmark. */
@NullMarked
package io.skep.e2e.replica;

import org.jspecify.annotations.NullMarked;
