/** Writes a deployed stack as a file for Docker Compose. */
@NullMarked
package io.skep.compose.export;

import org.jspecify.annotations.NullMarked;
