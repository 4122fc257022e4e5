package io.skep.control.network.certificate;

import io.skep.certs.CredentialException;
import io.skep.certs.x509.Certificates;
import io.skep.common.Digests;
import io.skep.control.network.proxy.RouteTable;
import io.skep.store.ClusterState;
import io.skep.wire.CertificateSource;
import io.skep.wire.PrivateCa;
import java.security.GeneralSecurityException;
import java.util.HexFormat;
import java.util.Optional;

/**
 * Where a device gets the root of the private CA.
 *
 * @param pageUrl the instructions, over plain HTTP
 * @param fingerprint the SHA-256 hash, with which a user verifies that download
 */
public record PrivateRoot(String pageUrl, String fingerprint) {
    /** Returns the root that a name's clients must trust; nothing if its certificate has another source. */
    public static Optional<PrivateRoot> forHost(ClusterState state, String host) {
        CertificateSource source =
                new CertificateSources(state, RouteTable.of(state)).need(host).source();
        int port = RouteTable.settings(state).getHttpPort();
        String url = "http://" + host + (port == RouteTable.HTTP_PORT ? "" : ":" + port) + "/.well-known/skep/ca";
        return CertificateSources.privateCa(state)
                .filter(_ -> source.getType() == CertificateSource.Type.PRIVATE_CA)
                .map(authority -> new PrivateRoot(url, fingerprintOf(authority)));
    }

    private static String fingerprintOf(PrivateCa authority) {
        try {
            byte[] encoded = Certificates.parse(authority.getCertificate(), "the private CA")
                    .getFirst()
                    .getEncoded();
            return HexFormat.ofDelimiter(":")
                    .withUpperCase()
                    .formatHex(Digests.sha256().digest(encoded));
        } catch (CredentialException | GeneralSecurityException e) {
            throw new IllegalStateException("failed to read the private CA: " + e.getMessage(), e);
        }
    }
}
