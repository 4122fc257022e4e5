/**
 * Moves of volumes between nodes, by a command or a drain.
 *
 * <p>Start with {@link VolumeMover}, {@link VolumeDrainer}, {@link MoveTargets} and {@link Switchover}.
 */
@NullMarked
package io.skep.control.data.move;

import org.jspecify.annotations.NullMarked;
