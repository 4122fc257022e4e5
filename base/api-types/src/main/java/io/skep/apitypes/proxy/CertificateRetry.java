package io.skep.apitypes.proxy;

/**
 * The order to retry.
 *
 * @param name a DNS name whose routes have {@code CertificateRetryable}
 */
public record CertificateRetry(String name) {}
