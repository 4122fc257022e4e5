/** The registry client (OCI distribution specification): endpoints, authentication, proxies, and TLS. */
@NullMarked
package io.skep.image.distribution;

import org.jspecify.annotations.NullMarked;
