/**
 * The containerd client and the managed containerd process.
 *
 * <ul>
 *   <li>{@link Containerd}, {@link ContentStore}, {@link LocalBlob}, {@link LayerStore}, {@link StagedLayer},
 *       {@link Lease}: calls, blobs, layers, leases.
 *   <li>{@link UnaryChannel}: short calls on the caller's thread, bypassing gRPC's event loop.
 * </ul>
 */
@NullMarked
package io.skep.containerd;

import org.jspecify.annotations.NullMarked;
