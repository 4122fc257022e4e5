package io.skep.certs.api;

import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.security.cert.CertificateEncodingException;
import java.security.cert.X509Certificate;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import org.bouncycastle.asn1.ASN1ObjectIdentifier;
import org.bouncycastle.asn1.ASN1String;
import org.bouncycastle.asn1.x500.AttributeTypeAndValue;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x500.style.BCStyle;

/**
 * The identity in a client certificate.
 *
 * @param name the common name; empty if the subject has none or several
 * @param groups the organizations of the subject
 * @param fingerprint SHA-256 of the certificate, in hex
 */
public record ClientIdentity(String name, List<String> groups, String fingerprint) {
    public ClientIdentity {
        groups = List.copyOf(groups);
    }

    /** Reads the identity from a certificate that the caller has verified. */
    public static ClientIdentity of(X509Certificate certificate) {
        List<String> names = values(certificate, BCStyle.CN);
        return new ClientIdentity(
                names.size() == 1 ? names.getFirst() : "", groups(certificate), fingerprint(certificate));
    }

    static List<String> groups(X509Certificate certificate) {
        return values(certificate, BCStyle.O);
    }

    private static List<String> values(X509Certificate certificate, ASN1ObjectIdentifier type) {
        X500Name subject =
                X500Name.getInstance(certificate.getSubjectX500Principal().getEncoded());
        return Arrays.stream(subject.getRDNs())
                .flatMap(part -> Arrays.stream(part.getTypesAndValues()))
                .filter(value -> value.getType().equals(type))
                .map(AttributeTypeAndValue::getValue)
                .map(value -> value instanceof ASN1String text ? text.getString() : "")
                .toList();
    }

    /** Returns the fingerprint of {@code openssl x509 -fingerprint -sha256}, in lower case and without colons. */
    public static String fingerprint(X509Certificate certificate) {
        try {
            return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(certificate.getEncoded()));
        } catch (NoSuchAlgorithmException | CertificateEncodingException e) {
            throw new IllegalStateException("failed to compute certificate fingerprint", e);
        }
    }
}
