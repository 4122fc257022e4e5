/**
 * Pinned volumes: their records, and the rules that keep tasks on the node that has their data.
 *
 * <ul>
 *   <li>{@link MountData}, {@link ImageVolumeTargets}, {@link NamedMount}: what a mount holds, from specs and images;
 *       the name of its record.
 *   <li>{@link VolumePinner}, {@link VolumePlacement}, {@link VolumeEnforcer}, {@link VolumeRecords}: ties tasks to the
 *       node that has their volumes.
 *   <li>{@link AnonymousVolumes}, {@link KeptImageVolumes}, {@link BackupMountPinner}, {@link ManagedBinds}: records
 *       for anonymous volumes, an image's volumes and host paths.
 *   <li>{@link VolumeJobs}, {@link BackupRecords}: backups and restores; verdicts and rejected data.
 * </ul>
 */
@NullMarked
package io.skep.control.volume;

import org.jspecify.annotations.NullMarked;
