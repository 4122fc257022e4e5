/**
 * {@code /skep/volumes}: the volumes of all nodes, and the volume policy.
 *
 * <ul>
 *   <li>{@link ClusterVolumeEndpoints}, {@link VolumeListing}: the volumes of all nodes.
 *   <li>{@link StackProtectionEndpoints}, {@link StackTakeoverEndpoints}: protection, failover and failback of a stack.
 *   <li>{@link TransferRelay}: relays imports and exports, which wait for their turn in {@code ActivityTurns}.
 *   <li>{@link VolumeFileEndpoints}, {@link LocalFileEndpoints}: single files of volumes ({@code LiveFiles}) and
 *       backups ({@code ResticFiles}).
 * </ul>
 */
@NullMarked
package io.skep.api.volume;

import org.jspecify.annotations.NullMarked;
