/**
 * Writes a deployed stack as a file for Docker Compose.
 *
 * <p>Start with {@link StackComposeFile}.
 */
@NullMarked
package io.skep.compose.export;

import org.jspecify.annotations.NullMarked;
