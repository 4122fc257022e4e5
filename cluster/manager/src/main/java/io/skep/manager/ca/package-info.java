/**
 * The certificate authority: serves the root CA certificate and issues node certificates.
 *
 * <p>Start with {@link CertificateSigner}.
 */
@NullMarked
package io.skep.manager.ca;

import org.jspecify.annotations.NullMarked;
