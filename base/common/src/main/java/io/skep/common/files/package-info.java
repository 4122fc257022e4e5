/** The format and the labels of the directory trees that {@code skep stack deploy} ships to the nodes. */
@NullMarked
package io.skep.common.files;

import org.jspecify.annotations.NullMarked;
