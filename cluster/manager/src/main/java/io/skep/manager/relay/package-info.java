/**
 * Relays container API calls, registry requests and image blobs to and between nodes.
 *
 * <ul>
 *   <li>{@link NodeCaller}, {@link NodeCallBroker}, {@link BlobRelay}, {@link PullCoordinator}: requests and blobs
 *       between nodes.
 *   <li>{@link VolumeRelay}: the data of volume moves.
 * </ul>
 */
@NullMarked
package io.skep.manager.relay;

import org.jspecify.annotations.NullMarked;
