/**
 * The client's side of volume imports and exports: the copy protocol of the nodes, on any operating system.
 *
 * <p>Start with {@link DirectoryUpload} and {@link DirectoryDownload}.
 */
@NullMarked
package io.skep.cli.transfer;

import org.jspecify.annotations.NullMarked;
