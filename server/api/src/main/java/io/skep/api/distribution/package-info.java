/** HTTP endpoints of the cluster registry: the OCI Distribution API and registry management. */
@NullMarked
package io.skep.api.distribution;

import org.jspecify.annotations.NullMarked;
