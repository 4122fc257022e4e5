/**
 * Stores the file trees that stacks ship, replicates them between managers and serves them to nodes.
 *
 * <p>Start with {@link FileTreeStore}, {@link ManagerFileTrees}, {@link FileTreeReplicator} and
 * {@link RemoteFileTrees}. See docs/internals/shipped-files.md#the-managers-file-store.
 */
@NullMarked
package io.skep.registry.files;

import org.jspecify.annotations.NullMarked;
