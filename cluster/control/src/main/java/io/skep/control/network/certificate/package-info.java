/**
 * The certificates of the HTTPS proxy.
 *
 * <p>It decides each name's source, renewal and backoff. Start with {@link CertificateSources}, {@link CertificatePlan}
 * and {@link OrderBackoff}.
 */
@NullMarked
package io.skep.control.network.certificate;

import org.jspecify.annotations.NullMarked;
