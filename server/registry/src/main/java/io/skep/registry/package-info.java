/**
 * The cluster registry apart from its endpoints: image table, replication, permissions and pull-through cache.
 *
 * <ul>
 *   <li>{@link RegistryTable}, {@link RegistryPermissions}, {@link PullThroughCache}: the registry's names, permissions
 *       and cache.
 *   <li>{@link RegistryPeers}, {@link RegistryReplicator}: copies an image to a second manager before it is tagged, and
 *       to the others later.
 *   <li>{@link ClusterRegistryClient}: reaches the registry with the node's certificate.
 * </ul>
 */
@NullMarked
package io.skep.registry;

import org.jspecify.annotations.NullMarked;
