/**
 * HTTP endpoints of the cluster registry: the OCI Distribution API and registry management.
 *
 * <p>Workers proxy the requests to a manager. Start with {@link RegistryEndpoints} and {@link RegistryProxy}.
 */
@NullMarked
package io.skep.api.distribution;

import org.jspecify.annotations.NullMarked;
