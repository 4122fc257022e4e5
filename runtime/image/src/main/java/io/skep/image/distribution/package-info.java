/**
 * The registry client (OCI distribution specification): endpoints, authentication, proxies, and TLS.
 *
 * <p>Start with {@link DistributionClient} and {@link Repository}.
 */
@NullMarked
package io.skep.image.distribution;

import org.jspecify.annotations.NullMarked;
