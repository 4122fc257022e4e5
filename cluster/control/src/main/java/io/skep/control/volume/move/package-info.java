/** Moves of volumes between nodes, by a command or a drain. */
@NullMarked
package io.skep.control.volume.move;

import org.jspecify.annotations.NullMarked;
