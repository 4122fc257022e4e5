/** {@code skep certs}: TLS certificates for the API. */
@NullMarked
package io.skep.cli.certs;

import org.jspecify.annotations.NullMarked;
