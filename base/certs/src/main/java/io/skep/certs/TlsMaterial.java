package io.skep.certs;

import com.google.protobuf.ByteString;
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
 * What one side of TLS connections needs: whom it trusts and what it shows.
 *
 * @param roots authorities whose certificates are accepted; may be empty where peers are not verified
 * @param chain shown to peers, leaf first; empty for a client that stays anonymous
 * @param privateKey belongs to the leaf; null exactly when the chain is empty
 */
public record TlsMaterial(
        List<X509Certificate> roots,
        List<X509Certificate> chain,
        @Nullable PrivateKey privateKey) {
    /** More than all authorities of a browser take. */
    private static final int FILE_BYTES_MAX = 4 << 20;

    public TlsMaterial {
        roots = List.copyOf(roots);
        chain = List.copyOf(chain);
        if (chain.isEmpty() != (privateKey == null)) {
            throw new IllegalArgumentException("a certificate chain and a key belong together");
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
     * Reads PEM files as Docker's options name them.
     *
     * @param authorityFile {@code tlscacert}; null where peers are not verified
     * @param certificateFile {@code tlscert}, with intermediates behind the leaf if there are any
     * @param keyFile {@code tlskey}, not under a passphrase
     * @throws CredentialException one line that names the file, the reason and the way out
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
                    throw new CredentialException("the certificates in " + certificateFile
                            + " are in the wrong order: put number " + (i + 1) + ", \""
                            + Certificates.name(chain.get(i)) + "\", first, as the key belongs to it,"
                            + " and behind it the one that signed it");
                }
            }
            throw new CredentialException("the key " + keyFile + " does not belong to the certificate "
                    + certificateFile + "; give the two that were made together");
        }
        return new TlsMaterial(roots, chain, key);
    }

    static ByteString read(Path file) throws CredentialException {
        try (InputStream in = Files.newInputStream(file)) {
            byte[] bytes = in.readNBytes(FILE_BYTES_MAX + 1);
            if (bytes.length > FILE_BYTES_MAX) {
                throw new CredentialException(file + " is larger than " + FILE_BYTES_MAX
                        + " bytes, so it is no file of certificates or keys");
            }
            return ByteString.copyFrom(bytes);
        } catch (NoSuchFileException e) {
            throw new CredentialException(file + " does not exist", e);
        } catch (AccessDeniedException e) {
            throw new CredentialException(file + " may not be read by this user", e);
        } catch (IOException e) {
            throw new CredentialException(file + " cannot be read: " + e.getMessage(), e);
        }
    }

    @Override
    public String toString() {
        return "TlsMaterial[" + (chain.isEmpty() ? "anonymous" : Certificates.name(chain.getFirst())) + ", "
                + roots.size() + " roots]";
    }
}
