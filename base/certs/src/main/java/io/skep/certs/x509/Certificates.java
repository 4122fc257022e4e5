package io.skep.certs.x509;

import com.google.protobuf.ByteString;
import io.skep.certs.CredentialException;
import java.io.ByteArrayInputStream;
import java.math.BigInteger;
import java.security.PublicKey;
import java.security.cert.CertificateEncodingException;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.interfaces.ECKey;
import java.security.interfaces.RSAKey;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;

/** Helpers for X.509 certificates: PEM encoding, serial numbers and key strength. */
public final class Certificates {
    private static final Set<Integer> CURVE_BITS = Set.of(256, 384, 521);

    private Certificates() {}

    /**
     * Parses the certificates of a PEM text in order, and ignores other blocks.
     *
     * @return never empty
     */
    public static List<X509Certificate> parse(ByteString pem, String source) throws CredentialException {
        List<X509Certificate> certificates = new ArrayList<>();
        for (Pem block : Pem.parse(pem, source)) {
            if (block.type().equals(Pem.CERTIFICATE)) {
                certificates.add(fromDer(block.content().toByteArray(), source));
            }
        }
        if (certificates.isEmpty()) {
            throw new CredentialException(source + " contains no certificate");
        }
        return List.copyOf(certificates);
    }

    public static X509Certificate fromDer(byte[] der, String source) throws CredentialException {
        try {
            return (X509Certificate)
                    CertificateFactory.getInstance("X.509").generateCertificate(new ByteArrayInputStream(der));
        } catch (CertificateException e) {
            throw new CredentialException(source + " contains a malformed certificate", e);
        }
    }

    /** Converts a certificate to the JDK's implementation class. */
    static X509Certificate toJdkCertificate(X509Certificate certificate) throws CertificateException {
        return (X509Certificate) CertificateFactory.getInstance("X.509")
                .generateCertificate(new ByteArrayInputStream(certificate.getEncoded()));
    }

    public static ByteString encode(List<X509Certificate> chain) {
        StringBuilder text = new StringBuilder();
        for (X509Certificate certificate : chain) {
            try {
                text.append(new Pem(Pem.CERTIFICATE, certificate.getEncoded()).encode());
            } catch (CertificateEncodingException e) {
                throw new IllegalStateException("failed to encode certificate", e);
            }
        }
        return ByteString.copyFromUtf8(text.toString());
    }

    /** A serial number of 20 random bytes whose top bit is clear, so that it is positive. */
    public static BigInteger serial(Random random) {
        byte[] bytes = new byte[20];
        random.nextBytes(bytes);
        bytes[0] &= 0x7f;
        return new BigInteger(1, bytes);
    }

    /** Whether a key is RSA of at least 2048 bits, or on P-256, P-384 or P-521. */
    public static boolean isStrong(PublicKey key) {
        if (key instanceof RSAKey rsa) {
            return rsa.getModulus().bitLength() >= 2048;
        }
        return key instanceof ECKey ec
                && CURVE_BITS.contains(ec.getParams().getCurve().getField().getFieldSize());
    }

    public static boolean isCa(X509Certificate certificate) {
        return certificate.getBasicConstraints() >= 0;
    }

    /** Returns the subject name, for use in messages. */
    public static String name(X509Certificate certificate) {
        return certificate.getSubjectX500Principal().getName();
    }
}
