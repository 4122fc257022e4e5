package io.skep.certs.x509;

import java.security.GeneralSecurityException;
import java.security.cert.CertPathValidator;
import java.security.cert.CertPathValidatorException;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.CertificateParsingException;
import java.security.cert.PKIXParameters;
import java.security.cert.TrustAnchor;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Date;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Verifies a peer's certificate chain with the JDK's PKIX validator. The path is selected here, because the JDK's path
 * builder does not say why it found none, and cannot accept a start date in the future on a host whose clock is behind.
 *
 * <p>As TLS requires, each certificate must be signed by the next. The path ends at the first certificate that is a
 * trusted root or is signed by one. Later certificates are ignored, so a peer may send a cross-signed certificate that
 * is no longer needed.
 */
public final class ChainVerifier {
    /** The required extended key usage. A certificate without that extension is valid for any purpose. */
    public enum Purpose {
        SERVER("1.3.6.1.5.5.7.3.1", "server authentication"),
        CLIENT("1.3.6.1.5.5.7.3.2", "client authentication");

        private static final String ANY = "2.5.29.37.0";
        private final String oid;
        private final String text;

        Purpose(String oid, String text) {
            this.oid = oid;
            this.text = text;
        }
    }

    /** Whether a certificate's notBefore date is enforced. */
    public enum NotBefore {
        ENFORCED,
        /** A trusted CA has signed the certificate, so it exists; a start in the future only shows a wrong clock. */
        IGNORED
    }

    private static final int DNS_NAME = 2;

    private ChainVerifier() {}

    /**
     * Verifies a peer's certificates.
     *
     * @return the verified certificates from the leaf to the root; one only if the leaf itself is trusted
     */
    public static List<X509Certificate> verify(
            List<X509Certificate> chain,
            Collection<X509Certificate> roots,
            Instant now,
            NotBefore start,
            Purpose purpose)
            throws PeerRejectedException {
        if (chain.isEmpty()) {
            throw new PeerRejectedException(PeerRejection.MISSING, "no certificate presented");
        }
        X509Certificate leaf = chain.getFirst();
        List<X509Certificate> path = findRoot(toJdkCertificates(chain), roots);
        for (X509Certificate certificate : path) {
            checkValidity(certificate, now, start);
        }
        X509Certificate root = path.getLast();
        if (path.size() > 1) {
            try {
                PKIXParameters parameters = new PKIXParameters(Set.of(new TrustAnchor(root, null)));
                parameters.setRevocationEnabled(false);
                parameters.setDate(Date.from(latestStart(path.subList(0, path.size() - 1), now)));
                parameters.setSigProvider(P256SignatureProvider.providerFor(path));
                CertPathValidator.getInstance("PKIX")
                        .validate(
                                CertificateFactory.getInstance("X.509")
                                        .generateCertPath(path.subList(0, path.size() - 1)),
                                parameters);
            } catch (CertPathValidatorException e) {
                throw new PeerRejectedException(
                        PeerRejection.INVALID, quoted(leaf) + " is invalid: " + e.getMessage(), e);
            } catch (GeneralSecurityException e) {
                throw new PeerRejectedException(PeerRejection.INVALID, "failed to verify " + quoted(leaf), e);
            }
        }
        requirePurpose(leaf, purpose);
        return path;
    }

    /**
     * Converts to the JDK's certificate class, which caches a verified signature. The JDK would parse and verify the
     * objects of a TLS library again at each use.
     */
    private static List<X509Certificate> toJdkCertificates(List<X509Certificate> chain) throws PeerRejectedException {
        List<X509Certificate> own = new ArrayList<>(chain.size());
        try {
            for (X509Certificate certificate : chain) {
                own.add(Certificates.toJdkCertificate(certificate));
            }
            return own;
        } catch (CertificateException e) {
            throw new PeerRejectedException(PeerRejection.INVALID, "malformed certificate presented", e);
        }
    }

    private static List<X509Certificate> findRoot(List<X509Certificate> chain, Collection<X509Certificate> roots)
            throws PeerRejectedException {
        List<X509Certificate> path = new ArrayList<>();
        for (X509Certificate certificate : chain) {
            path.add(certificate);
            if (roots.contains(certificate)) {
                return path;
            }
            for (X509Certificate root : roots) {
                if (isSignedBy(certificate, root)) {
                    path.add(root);
                    return path;
                }
            }
        }
        X509Certificate leaf = chain.getFirst();
        throw new PeerRejectedException(
                PeerRejection.UNKNOWN_ISSUER,
                quoted(leaf) + " is signed by unknown CA \""
                        + chain.getLast().getIssuerX500Principal().getName() + "\"");
    }

    public static boolean isSignedBy(X509Certificate certificate, X509Certificate issuer) {
        if (!certificate.getIssuerX500Principal().equals(issuer.getSubjectX500Principal())) {
            return false;
        }
        try {
            P256SignatureProvider.verify(certificate, issuer.getPublicKey());
            return true;
        } catch (GeneralSecurityException e) {
            return false;
        }
    }

    private static Instant latestStart(List<X509Certificate> certificates, Instant now) {
        return certificates.stream()
                .map(certificate -> certificate.getNotBefore().toInstant())
                .reduce(now, (one, other) -> one.isAfter(other) ? one : other);
    }

    private static void checkValidity(X509Certificate certificate, Instant now, NotBefore start)
            throws PeerRejectedException {
        Instant notAfter = certificate.getNotAfter().toInstant();
        if (now.isAfter(notAfter)) {
            throw new PeerRejectedException(
                    PeerRejection.EXPIRED,
                    quoted(certificate) + " expired on " + notAfter + "; the current time is " + now);
        }
        Instant notBefore = certificate.getNotBefore().toInstant();
        if (start == NotBefore.ENFORCED && now.isBefore(notBefore)) {
            throw new PeerRejectedException(
                    PeerRejection.NOT_YET_VALID,
                    quoted(certificate) + " is not valid before " + notBefore + "; the current time is " + now);
        }
    }

    private static void requirePurpose(X509Certificate leaf, Purpose purpose) throws PeerRejectedException {
        @Nullable List<String> usages;
        try {
            usages = leaf.getExtendedKeyUsage();
        } catch (CertificateParsingException e) {
            throw new PeerRejectedException(PeerRejection.INVALID, quoted(leaf) + " is malformed", e);
        }
        if (usages != null && !usages.contains(purpose.oid) && !usages.contains(Purpose.ANY)) {
            throw new PeerRejectedException(
                    PeerRejection.WRONG_PURPOSE, quoted(leaf) + " is not valid for " + purpose.text);
        }
    }

    /** Fails unless the certificate has exactly this DNS name; wildcards do not match. */
    public static void requireName(X509Certificate leaf, String expected) throws PeerRejectedException {
        try {
            Collection<List<?>> names = leaf.getSubjectAlternativeNames();
            if (names != null) {
                for (List<?> name : names) {
                    if (name.get(0).equals(DNS_NAME)
                            && name.get(1).toString().toLowerCase(Locale.ROOT).equals(expected)) {
                        return;
                    }
                }
            }
        } catch (CertificateParsingException e) {
            throw new PeerRejectedException(PeerRejection.INVALID, quoted(leaf) + " is malformed", e);
        }
        throw new PeerRejectedException(PeerRejection.WRONG_NAME, quoted(leaf) + " is not valid for " + expected);
    }

    private static String quoted(X509Certificate certificate) {
        return "certificate \"" + Certificates.name(certificate) + "\"";
    }
}
