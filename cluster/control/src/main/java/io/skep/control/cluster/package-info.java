/**
 * Cluster-wide maintenance: node liveness, root CA and network key rotation, and expiry.
 *
 * <p>Start with {@link NodeLiveness}, {@link DownWorkerReaper}, {@link RootCaRotator}, {@link NetworkKeyRotator} and
 * {@link RegistryExpiry}.
 */
@NullMarked
package io.skep.control.cluster;

import org.jspecify.annotations.NullMarked;
