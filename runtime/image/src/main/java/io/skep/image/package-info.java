/**
 * The local image store and its operations: pull, push, archives, and sharing with other nodes.
 *
 * <ul>
 *   <li>{@link Images}, {@link ImageQueries}, {@link ImageRemoval}, {@link ImageDistribution}, {@link BuildImages}: the
 *       image operations.
 *   <li>{@link ImageStore}, {@link ImagePull}, {@link ImagePush}, {@link RegistryStore}: names and blobs in containerd;
 *       transfers; the registry's blobs.
 *   <li>{@link ImageOrigins}, {@link Attestations}: where an image came from; its attestations.
 * </ul>
 */
@NullMarked
package io.skep.image;

import org.jspecify.annotations.NullMarked;
