package io.skep.apitypes.proxy;

/**
 * The root of the private CA.
 *
 * @param domain the domain that it issues certificates for
 * @param certificate the root as PEM
 */
public record ProxyRootCertificate(String domain, String certificate) {}
