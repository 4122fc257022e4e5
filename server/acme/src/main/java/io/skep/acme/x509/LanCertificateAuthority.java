package io.skep.acme.x509;

import com.google.protobuf.ByteString;
import io.skep.certs.CredentialException;
import io.skep.certs.swarm.RootCertificateAuthority;
import io.skep.certs.x509.Certificates;
import io.skep.certs.x509.PrivateKeys;
import io.skep.wire.PrivateCa;
import io.skep.wire.ServerCertificate;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.SecureRandom;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.Date;
import java.util.HexFormat;
import java.util.List;
import org.bouncycastle.asn1.DEROctetString;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x509.BasicConstraints;
import org.bouncycastle.asn1.x509.ExtendedKeyUsage;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;
import org.bouncycastle.asn1.x509.GeneralSubtree;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.bouncycastle.asn1.x509.NameConstraints;
import org.bouncycastle.asn1.x509.SubjectPublicKeyInfo;
import org.bouncycastle.cert.X509v3CertificateBuilder;
import org.bouncycastle.cert.jcajce.JcaX509ExtensionUtils;

/**
 * The private CA for the names under the LAN domain. Users import its root into their devices, so it is constrained to
 * TLS servers in that domain: its key cannot impersonate another site or an IP address.
 */
public final class LanCertificateAuthority {
    private static final Duration ROOT_VALIDITY = Duration.ofDays(25 * 365);
    private static final Duration VALIDITY = Duration.ofDays(90);

    /** Allows for clock skew. */
    private static final Duration BACKDATE = Duration.ofHours(1);

    private static final SecureRandom RANDOM = new SecureRandom();

    private LanCertificateAuthority() {}

    public static PrivateCa create(String domain, Instant now) {
        KeyPair key = PrivateKeys.generateEcdsa();
        X500Name subject =
                new X500Name("O=Skep,CN=Skep LAN CA " + HexFormat.of().toHexDigits(RANDOM.nextInt()));
        GeneralSubtree[] permitted = {new GeneralSubtree(new GeneralName(GeneralName.dNSName, domain))};
        GeneralSubtree[] excluded = {allAddresses(4), allAddresses(16)};
        try {
            X509v3CertificateBuilder root = builder(subject, subject, key.getPublic(), now, ROOT_VALIDITY)
                    .addExtension(Extension.basicConstraints, true, new BasicConstraints(0))
                    .addExtension(Extension.keyUsage, true, new KeyUsage(KeyUsage.keyCertSign | KeyUsage.cRLSign))
                    .addExtension(Extension.nameConstraints, true, new NameConstraints(permitted, excluded));
            return PrivateCa.newBuilder()
                    .setDomain(domain)
                    .setCertificate(Certificates.encode(List.of(RootCertificateAuthority.sign(root, key.getPrivate()))))
                    .setKey(ByteString.copyFromUtf8(PrivateKeys.encode(key.getPrivate())))
                    .build();
        } catch (IOException | GeneralSecurityException | CredentialException e) {
            throw new IllegalStateException("failed to create the private CA: " + e.getMessage(), e);
        }
    }

    public static ServerCertificate issue(PrivateCa authority, String name, Instant now) throws CredentialException {
        X509Certificate root =
                Certificates.parse(authority.getCertificate(), "the private CA").getFirst();
        X500Name issuer = X500Name.getInstance(root.getSubjectX500Principal().getEncoded());
        PrivateKey rootKey = PrivateKeys.parse(authority.getKey(), "the private CA", null);
        KeyPair key = PrivateKeys.generateEcdsa();
        try {
            // No common name: it is limited to 64 characters, and clients ignore it.
            X509v3CertificateBuilder leaf = builder(issuer, new X500Name("O=Skep"), key.getPublic(), now, VALIDITY)
                    .addExtension(Extension.basicConstraints, true, new BasicConstraints(false))
                    .addExtension(Extension.keyUsage, true, new KeyUsage(KeyUsage.digitalSignature))
                    .addExtension(
                            Extension.subjectAlternativeName,
                            false,
                            new GeneralNames(new GeneralName(GeneralName.dNSName, name)))
                    .addExtension(
                            Extension.authorityKeyIdentifier,
                            false,
                            new JcaX509ExtensionUtils().createAuthorityKeyIdentifier(root.getPublicKey()));
            return CheckedCertificates.of(
                    name, List.of(RootCertificateAuthority.sign(leaf, rootKey)), key.getPrivate());
        } catch (IOException | GeneralSecurityException e) {
            throw new CredentialException("failed to sign the certificate: " + e.getMessage(), e);
        }
    }

    private static X509v3CertificateBuilder builder(
            X500Name issuer, X500Name subject, PublicKey key, Instant now, Duration validity)
            throws IOException, GeneralSecurityException {
        return new X509v3CertificateBuilder(
                        issuer,
                        Certificates.serial(RANDOM),
                        Date.from(now.minus(BACKDATE)),
                        Date.from(now.plus(validity)),
                        subject,
                        SubjectPublicKeyInfo.getInstance(key.getEncoded()))
                .addExtension(Extension.extendedKeyUsage, false, new ExtendedKeyUsage(KeyPurposeId.id_kp_serverAuth))
                .addExtension(
                        Extension.subjectKeyIdentifier,
                        false,
                        new JcaX509ExtensionUtils().createSubjectKeyIdentifier(key));
    }

    /** An address and a mask of zeros. */
    private static GeneralSubtree allAddresses(int addressBytes) {
        return new GeneralSubtree(
                new GeneralName(GeneralName.iPAddress, new DEROctetString(new byte[2 * addressBytes])));
    }
}
