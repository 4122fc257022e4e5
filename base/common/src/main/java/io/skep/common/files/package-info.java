/**
 * The format and the labels of the directory trees that {@code skep stack deploy} ships to the nodes.
 *
 * <p>Start with {@link FileTree}, {@link FileTreeReader} and {@link ShippedFiles}.
 */
@NullMarked
package io.skep.common.files;

import org.jspecify.annotations.NullMarked;
