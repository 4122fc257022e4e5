/**
 * X.509 primitives: PEM, private keys, signatures and certificate chain verification.
 *
 * <p>Start with {@link Certificates}, {@link Pem} and {@link ChainVerifier}.
 */
@NullMarked
package io.skep.certs.x509;

import org.jspecify.annotations.NullMarked;
