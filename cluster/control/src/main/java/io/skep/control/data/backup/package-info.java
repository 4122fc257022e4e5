/**
 * Backups and restores of volumes.
 *
 * <p>Start with {@link VolumeJobs}.
 */
@NullMarked
package io.skep.control.data.backup;

import org.jspecify.annotations.NullMarked;
