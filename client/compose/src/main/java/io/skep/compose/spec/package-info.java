/** Converts a Compose project to the specs of the Engine API, without a cluster. */
@NullMarked
package io.skep.compose.spec;

import org.jspecify.annotations.NullMarked;
