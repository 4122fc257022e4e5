/**
 * The records of pinned volumes, and the rules that keep tasks on the node that has their data.
 *
 * <ul>
 *   <li>{@link VolumeRecords}, {@link VolumePlacement}, {@link MountStorage}: where a volume is, and so its tasks.
 *   <li>{@link AnonymousVolumes}, {@link KeptImageVolumes}, {@link HostPathMoves}: records for anonymous volumes, an
 *       image's volumes and host paths.
 *   <li>{@link Replicas}, {@link PeriodicCopies}, {@link BackupRecords}: what a record says about its other copies.
 * </ul>
 */
@NullMarked
package io.skep.control.data.volume;

import org.jspecify.annotations.NullMarked;
