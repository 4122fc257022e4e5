/**
 * Backs up and restores volumes and host paths.
 *
 * <p>Start with {@link EngineVolumeJobs}, {@link VolumeSaver} and {@link SnapshotRestorer}.
 */
@NullMarked
package io.skep.task.data.backup;

import org.jspecify.annotations.NullMarked;
