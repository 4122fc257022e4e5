/** Compares a stack with the cluster, applies the difference and waits for the result. */
@NullMarked
package io.skep.compose.deploy;

import org.jspecify.annotations.NullMarked;
