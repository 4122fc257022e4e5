/**
 * Obtains the proxy's certificates on the leader: from the private CA, from secrets and through ACME.
 *
 * <p>It executes the {@code CertificatePlan}. Start with {@link CertificateRunner} and {@link AcmeProcess}.
 */
@NullMarked
package io.skep.acme;

import org.jspecify.annotations.NullMarked;
