/**
 * Volumes and container mounts.
 *
 * <ul>
 *   <li>{@link Volumes}, {@link VolumeMounts}, {@link ImageMounts}, {@link SharedMountGuard}: volumes and mounts.
 *   <li>{@link VolumeCheckpoints}: the data from before a safe update, and its restore.
 *   <li>{@link VolumeHandover}: gives a volume's data another name.
 *   <li>{@link ReplicaData}: a volume whose data is in a replica.
 *   <li>{@link VolumeDriver}, {@link LocalDriver}, {@link SharedDriver}, {@link PluginDriver}: volume drivers.
 *   <li>{@link WriterFences}, {@link VolumeLock}, {@link SharedDataSwap}: the single writer of a shared volume; runs
 *       {@code fence.sh} outside the daemon.
 * </ul>
 */
@NullMarked
package io.skep.engine.volume;

import org.jspecify.annotations.NullMarked;
