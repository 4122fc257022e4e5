package io.skep.certs.swarm;

import com.google.protobuf.ByteString;
import io.skep.certs.CredentialException;
import io.skep.certs.x509.Certificates;
import io.skep.certs.x509.ChainVerifier;
import io.skep.certs.x509.PeerRejectedException;
import java.security.PrivateKey;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * A node's trust root, certificate chain and private key, and the secrets stored with the key.
 *
 * @param root the trusted root certificates
 * @param identity the identity in the leaf certificate
 * @param chain the leaf and its intermediates, as the manager sent them; never empty
 * @param privateKey the key of the leaf certificate
 * @param keyEncryptionVersion the version of the cluster's unlock keys that the key file was last written with
 * @param secrets additional secrets by PEM header name, such as {@code raft-dek}; protected like the key
 */
public record NodeCredentials(
        TrustRoot root,
        NodeIdentity identity,
        List<X509Certificate> chain,
        PrivateKey privateKey,
        long keyEncryptionVersion,
        Map<String, ByteString> secrets) {
    public NodeCredentials {
        chain = List.copyOf(chain);
        secrets = Map.copyOf(secrets);
    }

    /**
     * Accepts the certificate that a manager issued for a CSR, with Docker Engine's checks: it is within its validity
     * period, chains to the trusted root through at least one signature, matches the CSR's key, allows server
     * authentication, and identifies a node.
     */
    public static NodeCredentials accept(TrustRoot root, ByteString chainPem, CertificateRequest request, Instant now)
            throws CredentialException {
        return accept(root, chainPem, request, now, ChainVerifier.NotBefore.ENFORCED);
    }

    /** As {@link #accept}, for a certificate from another host, whose clock may be ahead of this one. */
    public static NodeCredentials acceptFromManager(
            TrustRoot root, ByteString chainPem, CertificateRequest request, Instant now) throws CredentialException {
        return accept(root, chainPem, request, now, ChainVerifier.NotBefore.IGNORED);
    }

    private static NodeCredentials accept(
            TrustRoot root, ByteString chainPem, CertificateRequest request, Instant now, ChainVerifier.NotBefore start)
            throws CredentialException {
        List<X509Certificate> chain = Certificates.parse(chainPem, "the issued certificate");
        NodeIdentity identity = check(root, chain, now, start);
        if (!chain.getFirst().getPublicKey().equals(request.publicKey())) {
            throw new CredentialException("the issued certificate does not match the key of the request");
        }
        return new NodeCredentials(root, identity, chain, request.privateKey(), 0, Map.of());
    }

    /** Returns a copy with a new certificate, and the same unlock key version and secrets. */
    public NodeCredentials renewed(ByteString chainPem, CertificateRequest request, Instant now)
            throws CredentialException {
        NodeCredentials next = acceptFromManager(root, chainPem, request, now);
        return new NodeCredentials(root, next.identity, next.chain, next.privateKey, keyEncryptionVersion, secrets);
    }

    /**
     * Returns a copy with another trust root.
     *
     * @throws CredentialException if the certificate does not chain to that root
     */
    public NodeCredentials withRoot(TrustRoot next, Instant now) throws CredentialException {
        check(next, chain, now, ChainVerifier.NotBefore.IGNORED);
        return new NodeCredentials(next, identity, chain, privateKey, keyEncryptionVersion, secrets);
    }

    public NodeCredentials withKeyEncryptionVersion(long version) {
        return new NodeCredentials(root, identity, chain, privateKey, version, secrets);
    }

    /** Adds or replaces a secret. */
    public NodeCredentials withSecret(String name, ByteString secret) {
        Map<String, ByteString> next = new HashMap<>(secrets);
        next.put(name, secret);
        return new NodeCredentials(root, identity, chain, privateKey, keyEncryptionVersion, next);
    }

    public NodeCredentials withoutSecrets(Set<String> names) {
        Map<String, ByteString> next = new HashMap<>(secrets);
        next.keySet().removeAll(names);
        return new NodeCredentials(root, identity, chain, privateKey, keyEncryptionVersion, next);
    }

    private static NodeIdentity check(
            TrustRoot root, List<X509Certificate> chain, Instant now, ChainVerifier.NotBefore start)
            throws CredentialException {
        try {
            List<X509Certificate> path =
                    ChainVerifier.verify(chain, root.certificates(), now, start, ChainVerifier.Purpose.SERVER);
            if (path.size() < 2) {
                throw new CredentialException("invalid node certificate: it is the root CA certificate");
            }
        } catch (PeerRejectedException e) {
            throw new CredentialException("invalid node certificate: " + e.getMessage(), e);
        }
        return NodeIdentity.of(chain.getFirst());
    }

    public X509Certificate leaf() {
        return chain.getFirst();
    }

    /** DER of the issuer's subject, for the node's TLS description. */
    public ByteString issuerSubject() {
        return ByteString.copyFrom(leaf().getIssuerX500Principal().getEncoded());
    }

    /**
     * DER of the issuer's public key, for the node's TLS description; empty when neither the chain nor the root holds
     * the issuer.
     */
    public ByteString issuerPublicKey() {
        if (chain.size() > 1) {
            return ByteString.copyFrom(chain.get(1).getPublicKey().getEncoded());
        }
        for (X509Certificate candidate : root.certificates()) {
            if (ChainVerifier.isSignedBy(leaf(), candidate)) {
                return ByteString.copyFrom(candidate.getPublicKey().getEncoded());
            }
        }
        return ByteString.EMPTY;
    }

    @Override
    public String toString() {
        return "NodeCredentials[" + identity + ", until " + leaf().getNotAfter().toInstant() + "]";
    }
}
