package io.skep.certs.api;

import com.google.protobuf.ByteString;
import io.skep.certs.CredentialException;
import io.skep.certs.swarm.RootCertificateAuthority;
import io.skep.certs.x509.Certificates;
import io.skep.certs.x509.KeyTypeStatement;
import io.skep.certs.x509.PrivateKeys;
import java.security.KeyPair;
import java.security.NoSuchAlgorithmException;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.SecureRandom;
import java.security.cert.X509Certificate;
import java.security.interfaces.RSAKey;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Date;
import java.util.HexFormat;
import java.util.List;
import org.bouncycastle.asn1.ASN1ObjectIdentifier;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x500.X500NameBuilder;
import org.bouncycastle.asn1.x500.style.BCStyle;
import org.bouncycastle.asn1.x509.BasicConstraints;
import org.bouncycastle.asn1.x509.ExtendedKeyUsage;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.bouncycastle.asn1.x509.SubjectPublicKeyInfo;
import org.bouncycastle.cert.CertIOException;
import org.bouncycastle.cert.X509v3CertificateBuilder;
import org.bouncycastle.cert.jcajce.JcaX509ExtensionUtils;

/**
 * The CA for mutual TLS on the Docker API, which issues server and client certificates. It belongs to the user, is
 * stored in a directory, and is unrelated to the swarm's root CA.
 *
 * <p>Immutable and thread-safe.
 */
final class ApiCertificateAuthority {
    /** The algorithm of generated keys. */
    enum KeyType {
        ECDSA,
        RSA;

        /** As strong as P-256; longer keys take minutes to generate on a small host. */
        private static final int RSA_BITS = 3072;

        KeyPair generate() {
            return switch (this) {
                case ECDSA -> PrivateKeys.generateEcdsa();
                case RSA -> PrivateKeys.generateRsa(RSA_BITS);
            };
        }

        static KeyType of(PublicKey key) {
            return key instanceof RSAKey ? RSA : ECDSA;
        }
    }

    /** Certificates are backdated to allow for clock skew. */
    private static final Duration BACKDATE = Duration.ofHours(1);

    private final X509Certificate certificate;
    private final PrivateKey key;
    private final SecureRandom random = new SecureRandom();

    private ApiCertificateAuthority(X509Certificate certificate, PrivateKey key) {
        this.certificate = certificate;
        this.key = key;
    }

    static ApiCertificateAuthority create(KeyType keyType, Duration validity, Instant now) throws CredentialException {
        X500Name subject = uniqueSubject("skep API authority");
        KeyPair keyPair = keyType.generate();
        return new ApiCertificateAuthority(
                selfSign(subject, keyPair.getPublic(), keyPair.getPrivate(), true, validity, now),
                keyPair.getPrivate());
    }

    static ApiCertificateAuthority of(X509Certificate certificate, PrivateKey key, String what)
            throws CredentialException {
        if (!Certificates.isCa(certificate)) {
            throw new CredentialException(what + " is not a CA certificate");
        }
        if (!PrivateKeys.match(certificate.getPublicKey(), key)) {
            throw new CredentialException("the CA key does not match " + what);
        }
        return new ApiCertificateAuthority(certificate, key);
    }

    /** Returns a CA with the same key and subject and a new validity period. Issued certificates stay valid. */
    ApiCertificateAuthority renewed(Duration validity, Instant now) throws CredentialException {
        return new ApiCertificateAuthority(
                selfSign(subject(), certificate.getPublicKey(), key, KeyTypeStatement.isIn(certificate), validity, now),
                key);
    }

    /** Returns a new CA below this one. It expires with this one, and cannot sign further CAs. */
    ApiCertificateAuthority intermediate(String name, Instant now) throws CredentialException {
        if (certificate.getBasicConstraints() == 0) {
            throw new CredentialException("the CA " + Certificates.name(certificate) + " cannot sign " + name
                    + ", because it has pathlen:0; use a CA without that limit");
        }
        KeyPair keyPair = KeyType.of(certificate.getPublicKey()).generate();
        Instant end = requireUnexpired(now);
        return new ApiCertificateAuthority(
                signAuthority(
                        subject(),
                        key,
                        uniqueSubject(name),
                        keyPair.getPublic(),
                        new BasicConstraints(0),
                        true,
                        now,
                        end),
                keyPair.getPrivate());
    }

    /** A unique subject makes certificates of another directory's CA recognizable in the log. */
    private static X500Name uniqueSubject(String name) {
        byte[] suffix = new byte[4];
        new SecureRandom().nextBytes(suffix);
        return new X500NameBuilder(BCStyle.INSTANCE)
                .addRDN(BCStyle.O, "skep")
                .addRDN(BCStyle.CN, name + " " + HexFormat.of().formatHex(suffix))
                .build();
    }

    private static X509Certificate selfSign(
            X500Name subject,
            PublicKey publicKey,
            PrivateKey privateKey,
            boolean statesKeyTypes,
            Duration validity,
            Instant now)
            throws CredentialException {
        return signAuthority(
                subject,
                privateKey,
                subject,
                publicKey,
                new BasicConstraints(true),
                statesKeyTypes,
                now,
                now.plus(validity));
    }

    private static X509Certificate signAuthority(
            X500Name issuer,
            PrivateKey privateKey,
            X500Name subject,
            PublicKey publicKey,
            BasicConstraints constraints,
            boolean statesKeyTypes,
            Instant now,
            Instant end)
            throws CredentialException {
        try {
            X509v3CertificateBuilder builder = new X509v3CertificateBuilder(
                    issuer,
                    Certificates.serial(new SecureRandom()),
                    Date.from(now.minus(BACKDATE)),
                    Date.from(end),
                    subject,
                    SubjectPublicKeyInfo.getInstance(publicKey.getEncoded()));
            builder.addExtension(Extension.basicConstraints, true, constraints);
            builder.addExtension(Extension.keyUsage, true, new KeyUsage(KeyUsage.keyCertSign | KeyUsage.cRLSign));
            builder.addExtension(
                    Extension.subjectKeyIdentifier,
                    false,
                    new JcaX509ExtensionUtils().createSubjectKeyIdentifier(publicKey));
            if (statesKeyTypes) {
                builder.addExtension(KeyTypeStatement.extension());
            }
            return RootCertificateAuthority.sign(builder, privateKey);
        } catch (NoSuchAlgorithmException | CertIOException e) {
            throw new IllegalStateException("failed to create CA certificate", e);
        }
    }

    /**
     * Issues a server certificate.
     *
     * @param addresses the subject alternative names; at least one
     */
    X509Certificate issueServer(
            String name, List<HostAddress> addresses, PublicKey publicKey, Duration validity, Instant now)
            throws CredentialException {
        List<GeneralName> names = new ArrayList<>();
        for (HostAddress address : addresses) {
            names.add(new GeneralName(address.isIp() ? GeneralName.iPAddress : GeneralName.dNSName, address.text()));
        }
        return leaf(subject(name, List.of()), names, KeyPurposeId.id_kp_serverAuth, publicKey, validity, now);
    }

    /** Issues a client certificate with the user's groups as the subject's organizations. */
    X509Certificate issueClient(String name, List<String> groups, PublicKey publicKey, Duration validity, Instant now)
            throws CredentialException {
        return leaf(subject(name, groups), List.of(), KeyPurposeId.id_kp_clientAuth, publicKey, validity, now);
    }

    private static X500Name subject(String name, List<String> groups) {
        X500NameBuilder subject = new X500NameBuilder(BCStyle.INSTANCE);
        groups.forEach(group -> subject.addRDN(BCStyle.O, group));
        return subject.addRDN(BCStyle.CN, name).build();
    }

    private X509Certificate leaf(
            X500Name holder,
            List<GeneralName> names,
            KeyPurposeId purpose,
            PublicKey publicKey,
            Duration validity,
            Instant now)
            throws CredentialException {
        Instant end = requireUnexpired(now);
        Instant notAfter = now.plus(validity).isAfter(end) ? end : now.plus(validity);
        int usage = publicKey instanceof RSAKey
                ? KeyUsage.digitalSignature | KeyUsage.keyEncipherment
                : KeyUsage.digitalSignature;
        try {
            JcaX509ExtensionUtils extensions = new JcaX509ExtensionUtils();
            X509v3CertificateBuilder builder = new X509v3CertificateBuilder(
                    subject(),
                    Certificates.serial(random),
                    Date.from(now.minus(BACKDATE)),
                    Date.from(notAfter),
                    holder,
                    SubjectPublicKeyInfo.getInstance(publicKey.getEncoded()));
            builder.addExtension(Extension.basicConstraints, true, new BasicConstraints(false));
            builder.addExtension(Extension.keyUsage, true, new KeyUsage(usage));
            builder.addExtension(Extension.extendedKeyUsage, false, new ExtendedKeyUsage(purpose));
            builder.addExtension(
                    Extension.subjectKeyIdentifier, false, extensions.createSubjectKeyIdentifier(publicKey));
            builder.addExtension(
                    Extension.authorityKeyIdentifier,
                    false,
                    extensions.createAuthorityKeyIdentifier(certificate.getPublicKey()));
            if (!names.isEmpty()) {
                builder.addExtension(
                        Extension.subjectAlternativeName, false, new GeneralNames(names.toArray(GeneralName[]::new)));
            }
            return RootCertificateAuthority.sign(builder, key);
        } catch (NoSuchAlgorithmException | CertIOException e) {
            throw new IllegalStateException("failed to create certificate", e);
        }
    }

    /** Returns when this CA expires. */
    private Instant requireUnexpired(Instant now) throws CredentialException {
        Instant end = certificate.getNotAfter().toInstant();
        if (!end.isAfter(now)) {
            throw new CredentialException(
                    "the CA certificate expired on " + end + "; renew it first: skep certs renew ca");
        }
        return end;
    }

    static String commonName(X509Certificate certificate) {
        X500Name subject =
                X500Name.getInstance(certificate.getSubjectX500Principal().getEncoded());
        ASN1ObjectIdentifier type = BCStyle.CN;
        return subject.getRDNs(type).length == 0
                ? Certificates.name(certificate)
                : subject.getRDNs(type)[0].getFirst().getValue().toString();
    }

    private X500Name subject() {
        return X500Name.getInstance(certificate.getSubjectX500Principal().getEncoded());
    }

    X509Certificate certificate() {
        return certificate;
    }

    ByteString certificatePem() {
        return Certificates.encode(List.of(certificate));
    }

    PrivateKey key() {
        return key;
    }
}
