/**
 * A node's restore points: the state of a project just before each update, and the way back to it.
 *
 * <p>Start with {@link ProjectUpdates}, then {@link PointTaker} and {@link ProjectRollbacks}.
 */
@NullMarked
package io.skep.operations.update;

import org.jspecify.annotations.NullMarked;
