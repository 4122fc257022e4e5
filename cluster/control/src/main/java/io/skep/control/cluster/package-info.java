/** Cluster-wide maintenance: node liveness, root CA and network key rotation, and expiry. */
@NullMarked
package io.skep.control.cluster;

import org.jspecify.annotations.NullMarked;
