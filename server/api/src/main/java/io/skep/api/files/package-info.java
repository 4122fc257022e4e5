/** The endpoints for the file trees that stacks ship: for clients, other managers and nodes. */
@NullMarked
package io.skep.api.files;

import org.jspecify.annotations.NullMarked;
