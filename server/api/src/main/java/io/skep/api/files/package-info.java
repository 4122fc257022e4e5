/**
 * The endpoints for the file trees that stacks ship: for clients, other managers and nodes.
 *
 * <p>Start with {@link FileTreeEndpoints} and {@link FileTreeNodeEndpoints}.
 */
@NullMarked
package io.skep.api.files;

import org.jspecify.annotations.NullMarked;
