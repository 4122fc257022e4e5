/**
 * The replicas of replicated volumes: the kernel's DRBD 8.4 on preallocated files.
 *
 * <ul>
 *   <li>{@link DrbdHost}, {@link DrbdResource}, {@link LoopFile}: DRBD resources on loop files, and the handler that
 *       the kernel calls.
 *   <li>{@link ReplicaFileSystem}, {@link ReplicaSpace}, {@link DrbdSeed}, {@link ReplicaComparison}: a replica's file
 *       system, free space, first sync and comparison.
 * </ul>
 */
@NullMarked
package io.skep.engine.replica;

import org.jspecify.annotations.NullMarked;
