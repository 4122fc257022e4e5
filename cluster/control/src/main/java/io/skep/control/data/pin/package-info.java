/**
 * The loops that create volume records, and stop the tasks that must no longer use a volume.
 *
 * <p>Start with {@link VolumePinner}, {@link BackupMountPinner} and {@link VolumeEnforcer}.
 */
@NullMarked
package io.skep.control.data.pin;

import org.jspecify.annotations.NullMarked;
