/** X.509 primitives: PEM, private keys, signatures and certificate chain verification. */
@NullMarked
package io.skep.certs.x509;

import org.jspecify.annotations.NullMarked;
