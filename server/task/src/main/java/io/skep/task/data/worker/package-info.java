/**
 * What the operations on data share: their threads, the passes over the data, and the pauses of its writers.
 *
 * <p>Start with {@link VolumeWorker} and {@link VolumePasses}.
 */
@NullMarked
package io.skep.task.data.worker;

import org.jspecify.annotations.NullMarked;
