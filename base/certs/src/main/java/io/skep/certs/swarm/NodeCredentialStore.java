package io.skep.certs.swarm;

import com.google.protobuf.ByteString;
import io.skep.certs.CredentialException;
import io.skep.certs.PrivateFiles;
import io.skep.certs.x509.Certificates;
import io.skep.certs.x509.PrivateKeys;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Stores a node's credentials under Docker's file names: {@code swarm-root-ca.crt}, {@code swarm-node.crt} and
 * {@code swarm-node.key}. The directory has mode 0700 and the key file 0600.
 *
 * <p>Certificate and key must change together. The new key is first written to {@code swarm-node.key.next}; replacing
 * the certificate is the commit point; then the key is renamed. After a crash, {@link #load} picks the key that matches
 * the certificate and completes the rename.
 *
 * <p>One process owns the directory. Thread-safe.
 */
public final class NodeCredentialStore {
    /** The result of loading credentials. */
    public sealed interface Stored {
        /** No certificate: the node has not joined a swarm. */
        record Absent() implements Stored {}

        /** The key is encrypted, and the unlock key is missing or wrong. */
        record Locked() implements Stored {}

        record Ready(NodeCredentials credentials) implements Stored {}
    }

    private final Path directory;
    private final Path rootFile;
    private final Path certificateFile;
    private final Path keyFile;
    private final Path nextKeyFile;
    private final SecureRandom random = new SecureRandom();

    /** @param directory created on the first save; usually {@code <data-root>/swarm/certificates} */
    public NodeCredentialStore(Path directory) {
        this.directory = directory;
        this.rootFile = directory.resolve("swarm-root-ca.crt");
        this.certificateFile = directory.resolve("swarm-node.crt");
        this.keyFile = directory.resolve("swarm-node.key");
        this.nextKeyFile = directory.resolve("swarm-node.key.next");
    }

    /** Loads only the trust root, which is saved before the node has a certificate. */
    public synchronized Optional<TrustRoot> loadRoot() throws IOException, CredentialException {
        Optional<ByteString> pem = read(rootFile);
        return pem.isEmpty() ? Optional.empty() : Optional.of(TrustRoot.parse(pem.get(), rootFile.toString()));
    }

    public synchronized void saveRoot(TrustRoot root) throws IOException {
        PrivateFiles.createDirectory(directory);
        PrivateFiles.write(rootFile, root.pem().toByteArray(), PrivateFiles.Readers.EVERYONE);
    }

    /**
     * Loads the credentials. Dates are not checked, because an expired certificate still identifies the node.
     *
     * @param unlockKey null if unknown
     */
    public synchronized Stored load(@Nullable UnlockKey unlockKey) throws IOException, CredentialException {
        Optional<TrustRoot> root = loadRoot();
        Optional<ByteString> certificate = read(certificateFile);
        if (root.isEmpty() || certificate.isEmpty()) {
            return new Stored.Absent();
        }
        List<X509Certificate> chain = Certificates.parse(certificate.get(), certificateFile.toString());
        boolean locked = false;
        for (Path file : List.of(keyFile, nextKeyFile)) {
            Optional<ByteString> text = read(file);
            if (text.isEmpty()) {
                continue;
            }
            Optional<NodeKeyFile> key = NodeKeyFile.decode(text.get(), file.toString(), unlockKey);
            if (key.isEmpty()) {
                locked = true;
            } else if (PrivateKeys.match(
                    chain.getFirst().getPublicKey(), key.get().key())) {
                if (file.equals(nextKeyFile)) {
                    PrivateFiles.move(nextKeyFile, keyFile);
                }
                return new Stored.Ready(new NodeCredentials(
                        root.get(),
                        NodeIdentity.of(chain.getFirst()),
                        chain,
                        key.get().key(),
                        key.get().keyEncryptionVersion(),
                        key.get().secrets()));
            }
        }
        if (locked) {
            return new Stored.Locked();
        }
        throw new CredentialException("no private key for " + certificateFile + ": " + keyFile
                + " is missing or does not match; restore it, or leave the swarm and join again");
    }

    /**
     * Writes all three files.
     *
     * @param unlockKey encrypts the key and the secrets; if null, only file permissions protect them
     */
    public synchronized void save(NodeCredentials credentials, @Nullable UnlockKey unlockKey) throws IOException {
        saveRoot(credentials.root());
        byte[] key = new NodeKeyFile(
                        credentials.privateKey(), credentials.keyEncryptionVersion(), credentials.secrets())
                .encode(unlockKey, random)
                .getBytes(StandardCharsets.US_ASCII);
        PrivateFiles.write(nextKeyFile, key, PrivateFiles.Readers.OWNER);
        PrivateFiles.write(
                certificateFile, Certificates.encode(credentials.chain()).toByteArray(), PrivateFiles.Readers.EVERYONE);
        PrivateFiles.move(nextKeyFile, keyFile);
    }

    /** Deletes all credentials, for a node that leaves its swarm. */
    public synchronized void delete() throws IOException {
        for (Path file : List.of(keyFile, nextKeyFile, certificateFile, rootFile)) {
            Files.deleteIfExists(file);
        }
    }

    private static Optional<ByteString> read(Path file) throws IOException {
        try {
            return Optional.of(ByteString.copyFrom(Files.readAllBytes(file)));
        } catch (NoSuchFileException e) {
            return Optional.empty();
        }
    }
}
