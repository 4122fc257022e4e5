/**
 * The two sides of a move between nodes.
 *
 * <p>Start with {@link MoveSource}.
 */
@NullMarked
package io.skep.task.data.move;

import org.jspecify.annotations.NullMarked;
