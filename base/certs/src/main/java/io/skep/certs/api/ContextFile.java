package io.skep.certs.api;

import com.google.protobuf.ByteString;
import io.skep.certs.CredentialException;
import io.skep.certs.PrivateFiles;
import io.skep.certs.tls.TlsMaterial;
import io.skep.certs.x509.Certificates;
import io.skep.certs.x509.ChainVerifier;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.Map;

/** The file that gives a user access to a cluster, in the format of {@code docker context import}. */
public final class ContextFile {
    private static final List<String> TLS_FILES = List.of(ClientBundle.CA, ClientBundle.CERTIFICATE, ClientBundle.KEY);

    private static final int BYTES_MAX = 1 << 20;

    private final ByteString archive;
    private final Map<String, ByteString> files;

    ContextFile(byte[] archive) throws CredentialException {
        this.archive = ByteString.copyFrom(archive);
        this.files = DockerContext.decode(this.archive, "the file");
        for (String name : TLS_FILES) {
            if (tlsFile(name).isEmpty()) {
                throw new CredentialException("the file has no " + name);
            }
        }
    }

    public static ContextFile read(Path file) throws IOException {
        if (Files.isDirectory(file)) {
            throw new IOException("failed to read " + file
                    + ": it is a directory; name the .dockercontext file from \"skep user add\"");
        }
        try (InputStream in = Files.newInputStream(file)) {
            return new ContextFile(in.readNBytes(BYTES_MAX));
        } catch (CredentialException e) {
            throw new IOException(
                    "failed to read " + file + ": it is damaged, or not a file from \"skep user add\";"
                            + " copy it again as a binary file",
                    e);
        }
    }

    public void write(Path file) throws IOException {
        PrivateFiles.write(file, archive.toByteArray(), PrivateFiles.Readers.OWNER);
    }

    /** Returns the JSON document with the context's name and address. */
    public ByteString metadata() {
        return files.getOrDefault(DockerContext.META, ByteString.EMPTY);
    }

    /** Returns {@code ca.pem}, {@code cert.pem} or {@code key.pem}. */
    public ByteString tlsFile(String name) {
        return files.getOrDefault(DockerContext.TLS + name, ByteString.EMPTY);
    }

    public ClientIdentity identity() throws CredentialException {
        return ClientIdentity.of(certificate(ClientBundle.CERTIFICATE));
    }

    /** Returns whether a directory has a certificate of the same user from the same CA. */
    public boolean renews(Path directory) throws CredentialException {
        Path file = directory.resolve(ClientBundle.CERTIFICATE);
        if (Files.notExists(file)) {
            return false;
        }
        X509Certificate previous =
                Certificates.parse(TlsMaterial.read(file), file.toString()).getFirst();
        return ClientIdentity.of(previous).name().equals(identity().name())
                && ChainVerifier.isSignedBy(previous, certificate(ClientBundle.CA));
    }

    private X509Certificate certificate(String name) throws CredentialException {
        return Certificates.parse(tlsFile(name), name).getFirst();
    }
}
