/**
 * Reads Compose files into one validated tree in the long syntax.
 *
 * <p>The resource {@code keys.txt} lists every key. Start with {@link ComposeLoader}, {@link ComposeFileReader} and
 * {@link DotEnv}.
 */
@NullMarked
package io.skep.compose.file;

import org.jspecify.annotations.NullMarked;
