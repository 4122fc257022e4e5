/**
 * Takes and restores the copies of data from before a deployment.
 *
 * <p>Start with {@link CheckpointTaker}.
 */
@NullMarked
package io.skep.task.data.checkpoint;

import org.jspecify.annotations.NullMarked;
