/**
 * The CA, server certificates and client bundles for mutual TLS on the Docker API.
 *
 * <p>Start with {@link ApiCertificateAuthority} and {@link ClientBundle}.
 */
@NullMarked
package io.skep.certs.api;

import org.jspecify.annotations.NullMarked;
