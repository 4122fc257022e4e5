package io.skep.certs.tls;

import com.google.protobuf.ByteString;
import io.skep.certs.CredentialException;
import io.skep.certs.swarm.NodeCredentials;
import io.skep.certs.swarm.TrustRoot;
import io.skep.certs.x509.Certificates;
import io.skep.certs.x509.PrivateKeys;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.PrivateKey;
import java.security.cert.X509Certificate;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The trusted roots, certificate chain and private key of one TLS endpoint.
 *
 * @param roots the trusted CA certificates; may be empty if peers are not verified
 * @param chain presented to peers, leaf first; empty for an anonymous client
 * @param privateKey the key of the leaf; null if and only if the chain is empty
 */
public record TlsMaterial(
        List<X509Certificate> roots,
        List<X509Certificate> chain,
        @Nullable PrivateKey privateKey) {
    /** Larger than a browser's complete CA bundle. */
    private static final int FILE_BYTES_MAX = 4 << 20;

    public TlsMaterial {
        roots = List.copyOf(roots);
        chain = List.copyOf(chain);
        if (chain.isEmpty() != (privateKey == null)) {
            throw new IllegalArgumentException("a certificate chain and a private key must be given together");
        }
    }

    public static TlsMaterial of(NodeCredentials credentials) {
        return new TlsMaterial(credentials.root().certificates(), credentials.chain(), credentials.privateKey());
    }

    /** For a node that knows the root but has no certificate yet. */
    public static TlsMaterial anonymous(TrustRoot root) {
        return new TlsMaterial(root.certificates(), List.of(), null);
    }

    /**
     * Loads the PEM files of Docker's TLS options.
     *
     * @param authorityFile {@code tlscacert}; null if peers are not verified
     * @param certificateFile {@code tlscert}: the leaf, followed by any intermediates
     * @param keyFile {@code tlskey}, unencrypted
     * @throws CredentialException with one line that names the file, the cause and the fix
     */
    public static TlsMaterial load(@Nullable Path authorityFile, Path certificateFile, Path keyFile)
            throws CredentialException {
        List<X509Certificate> roots =
                authorityFile == null ? List.of() : Certificates.parse(read(authorityFile), authorityFile.toString());
        List<X509Certificate> chain = Certificates.parse(read(certificateFile), certificateFile.toString());
        PrivateKey key = PrivateKeys.parse(read(keyFile), keyFile.toString(), null);
        if (!PrivateKeys.match(chain.getFirst().getPublicKey(), key)) {
            for (int i = 1; i < chain.size(); i++) {
                if (PrivateKeys.match(chain.get(i).getPublicKey(), key)) {
                    throw new CredentialException(
                            "the certificates in " + certificateFile + " are in the wrong order: certificate " + (i + 1)
                                    + ", \"" + Certificates.name(chain.get(i))
                                    + "\", matches the key; put it first, followed by its issuer");
                }
            }
            throw new CredentialException("private key " + keyFile + " does not match certificate " + certificateFile
                    + "; specify a matching pair");
        }
        return new TlsMaterial(roots, chain, key);
    }

    public static ByteString read(Path file) throws CredentialException {
        try (InputStream in = Files.newInputStream(file)) {
            byte[] bytes = in.readNBytes(FILE_BYTES_MAX + 1);
            if (bytes.length > FILE_BYTES_MAX) {
                throw new CredentialException(file + " is too large for a certificate or key file: the limit is "
                        + FILE_BYTES_MAX + " bytes");
            }
            return ByteString.copyFrom(bytes);
        } catch (NoSuchFileException e) {
            throw new CredentialException(file + " does not exist", e);
        } catch (AccessDeniedException e) {
            throw new CredentialException("failed to read " + file + ": permission denied", e);
        } catch (IOException e) {
            throw new CredentialException("failed to read " + file + ": " + e.getMessage(), e);
        }
    }

    @Override
    public String toString() {
        return "TlsMaterial[" + (chain.isEmpty() ? "anonymous" : Certificates.name(chain.getFirst())) + ", "
                + roots.size() + " roots]";
    }
}
