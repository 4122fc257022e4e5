/** Reads Compose files into one validated tree in the long syntax. */
@NullMarked
package io.skep.compose.file;

import org.jspecify.annotations.NullMarked;
