/** The local image store and its operations: pull, push, archives, and sharing with other nodes. */
@NullMarked
package io.skep.image;

import org.jspecify.annotations.NullMarked;
