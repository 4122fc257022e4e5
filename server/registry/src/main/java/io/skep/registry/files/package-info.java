/** Stores the file trees that stacks ship, replicates them between managers and serves them to nodes. */
@NullMarked
package io.skep.registry.files;

import org.jspecify.annotations.NullMarked;
