package io.skep.acme.x509;

import com.google.protobuf.ByteString;
import io.skep.certs.CredentialException;
import io.skep.certs.x509.Certificates;
import io.skep.certs.x509.PrivateKeys;
import io.skep.common.Times;
import io.skep.control.network.certificate.CertificateNames;
import io.skep.wire.ServerCertificate;
import java.security.GeneralSecurityException;
import java.security.PrivateKey;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import org.bouncycastle.asn1.x509.GeneralName;

/** Checks and re-encodes certificates for the proxy. One that OpenSSL rejects would block every reload of HAProxy. */
public final class CheckedCertificates {
    /** Nodes pass the chain and the key to HAProxy in one runtime command. */
    private static final int PEM_BYTES_MAX = 15_000;

    private CheckedCertificates() {}

    /** Reads a user's chain and key from one PEM text. */
    public static ServerCertificate parse(String name, ByteString pem, Instant now) throws CredentialException {
        List<X509Certificate> chain = Certificates.parse(pem, "its content");
        Instant start = chain.getFirst().getNotBefore().toInstant();
        Instant end = chain.getFirst().getNotAfter().toInstant();
        if (now.isBefore(start) || now.isAfter(end)) {
            throw new CredentialException("the certificate is only valid from " + start + " to " + end);
        }
        // Bundles often end with a root, which clients do not need, and which may be signed with SHA-1.
        X509Certificate last = chain.getLast();
        boolean hasRoot = chain.size() > 1 && last.getSubjectX500Principal().equals(last.getIssuerX500Principal());
        return of(
                name,
                hasRoot ? chain.subList(0, chain.size() - 1) : chain,
                PrivateKeys.parse(pem, "its content", null));
    }

    public static ServerCertificate of(String name, List<X509Certificate> chain, PrivateKey key)
            throws CredentialException {
        X509Certificate leaf = chain.getFirst();
        if (!PrivateKeys.match(leaf.getPublicKey(), key)) {
            throw new CredentialException("the key does not match the first certificate");
        }
        if (names(leaf).stream().noneMatch(pattern -> CertificateNames.covers(pattern, name))) {
            throw new CredentialException("the certificate has no subject alternative name for " + name);
        }
        for (X509Certificate each : chain) {
            if (!Certificates.isStrong(each.getPublicKey())
                    || !each.getSigAlgName().matches("SHA(256|384|512)with(RSA|ECDSA)")) {
                throw new CredentialException("unsupported algorithm in certificate " + Certificates.name(each)
                        + ": expected SHA-2 with ECDSA, or with RSA of at least 2048 bits");
            }
        }
        ByteString encoded = Certificates.encode(chain);
        ByteString encodedKey = ByteString.copyFromUtf8(PrivateKeys.encode(key));
        if (encoded.size() + encodedKey.size() > PEM_BYTES_MAX) {
            throw new CredentialException("the chain and the key are larger than " + PEM_BYTES_MAX + " bytes");
        }
        return ServerCertificate.newBuilder()
                .setChain(encoded)
                .setKey(encodedKey)
                .setSerial(leaf.getSerialNumber().toString(16))
                .setNotBefore(Times.of(leaf.getNotBefore().toInstant()))
                .setNotAfter(Times.of(leaf.getNotAfter().toInstant()))
                .build();
    }

    private static List<String> names(X509Certificate certificate) throws CredentialException {
        try {
            Collection<List<?>> names = certificate.getSubjectAlternativeNames();
            return names == null
                    ? List.of()
                    : names.stream()
                            .filter(name -> name.getFirst() instanceof Integer type && type == GeneralName.dNSName)
                            .map(name -> name.get(1).toString().toLowerCase(Locale.ROOT))
                            .toList();
        } catch (GeneralSecurityException e) {
            throw new CredentialException("the certificate's subject alternative names are malformed", e);
        }
    }
}
