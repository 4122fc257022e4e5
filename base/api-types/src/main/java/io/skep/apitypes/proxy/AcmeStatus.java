package io.skep.apitypes.proxy;

import io.skep.apitypes.json.JsonName;
import java.util.List;

/**
 * The ACME settings.
 *
 * @param enabled whether the cluster orders certificates through ACME
 * @param email the contact address for the CA
 * @param directory the URL of the ACME directory; empty for Let's Encrypt
 * @param caCertificate the root to trust for a private directory, as PEM
 * @param dnsProvider for DNS-01 challenges: {@code cloudflare}, {@code rfc2136} or {@code command}
 * @param dnsSecret the name of the secret with the provider's credentials
 * @param dnsServer the server that accepts RFC 2136 updates
 * @param dnsCommand an executable on each manager that edits TXT records
 * @param dnsResolver the resolver that finds the zone's public DNS servers; empty for the leader's
 * @param wildcards the wildcard certificates to order, such as {@code *.example.org}
 */
public record AcmeStatus(
        boolean enabled,
        String email,
        String directory,
        @JsonName("CACertificate") String caCertificate,
        @JsonName("DNSProvider") String dnsProvider,
        @JsonName("DNSSecret") String dnsSecret,
        @JsonName("DNSServer") String dnsServer,
        @JsonName("DNSCommand") String dnsCommand,
        @JsonName("DNSResolver") String dnsResolver,
        List<String> wildcards) {
    public AcmeOptions options() {
        return new AcmeOptions(
                email, directory, caCertificate, dnsProvider, dnsSecret, dnsServer, dnsCommand, dnsResolver, wildcards);
    }
}
