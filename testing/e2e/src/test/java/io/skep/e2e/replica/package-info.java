/** Replicated volumes on real kernels, with the campaign and the benchmark of {@code bin/replica-faults}. */
@NullMarked
package io.skep.e2e.replica;

import org.jspecify.annotations.NullMarked;
