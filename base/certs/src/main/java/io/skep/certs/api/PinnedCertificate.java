package io.skep.certs.api;

import com.google.protobuf.ByteString;
import io.skep.certs.CredentialException;
import io.skep.certs.swarm.RootCertificateAuthority;
import io.skep.certs.tls.TlsMaterial;
import io.skep.certs.x509.Certificates;
import io.skep.certs.x509.PrivateKeys;
import java.security.KeyPair;
import java.security.SecureRandom;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.Date;
import java.util.List;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x500.X500NameBuilder;
import org.bouncycastle.asn1.x500.style.BCStyle;
import org.bouncycastle.asn1.x509.SubjectPublicKeyInfo;
import org.bouncycastle.cert.X509v3CertificateBuilder;

/**
 * A self-signed certificate and its key, for a peer that trusts exactly this certificate. It is valid at any date, so
 * it needs neither renewal nor a correct clock.
 */
public record PinnedCertificate(String certificatePem, String keyPem) {
    /** RFC 5280's date for a certificate that does not expire. */
    private static final Instant NO_EXPIRY = Instant.parse("9999-12-31T23:59:59Z");

    public static PinnedCertificate create(String commonName) throws CredentialException {
        KeyPair keys = PrivateKeys.generateEcdsa();
        X500Name subject = new X500NameBuilder(BCStyle.INSTANCE)
                .addRDN(BCStyle.CN, commonName)
                .build();
        X509v3CertificateBuilder builder = new X509v3CertificateBuilder(
                subject,
                Certificates.serial(new SecureRandom()),
                Date.from(Instant.EPOCH),
                Date.from(NO_EXPIRY),
                subject,
                SubjectPublicKeyInfo.getInstance(keys.getPublic().getEncoded()));
        X509Certificate certificate = RootCertificateAuthority.sign(builder, keys.getPrivate());
        return new PinnedCertificate(
                Certificates.encode(List.of(certificate)).toStringUtf8(), PrivateKeys.encode(keys.getPrivate()));
    }

    /** Returns the material of an endpoint that presents this certificate and trusts only its peer's. */
    public TlsMaterial trusting(String peerCertificatePem) throws CredentialException {
        return new TlsMaterial(
                Certificates.parse(ByteString.copyFromUtf8(peerCertificatePem), "the peer's certificate"),
                Certificates.parse(ByteString.copyFromUtf8(certificatePem), "the pinned certificate"),
                PrivateKeys.parse(ByteString.copyFromUtf8(keyPem), "the pinned certificate's key", null));
    }

    @Override
    public String toString() {
        return certificatePem;
    }
}
