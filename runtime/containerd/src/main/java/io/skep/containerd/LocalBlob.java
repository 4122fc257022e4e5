package io.skep.containerd;

import io.skep.common.Digests;
import io.skep.linux.NativeSha256;
import io.skep.linux.UnnamedFile;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.Objects;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A new blob that is written and hashed on containerd's file system, and then linked into its directory of blobs. An
 * upload would cost several times the CPU time, for gRPC and containerd's slower SHA-256.
 *
 * <p>containerd does not know the blob until an upload names its digest. With the default
 * {@code content_sharing_policy}, it then accepts the file that it finds, as it does between namespaces.
 */
final class LocalBlob extends OutputStream {
    private static final Logger LOG = LoggerFactory.getLogger(LocalBlob.class);
    private static final int BUFFER_BYTES = 128 << 10;
    private static final long WRITEBACK_BYTES = 8 << 20;
    private static final int MODE = 0444;

    private final BlobFiles files;
    private final UnnamedFile file;
    private final MessageDigest sha256;
    private final ByteBuffer buffer = ByteBuffer.allocate(BUFFER_BYTES);
    private long sizeBytes;

    private LocalBlob(BlobFiles files, UnnamedFile file, MessageDigest sha256) {
        this.files = files;
        this.file = file;
        this.sha256 = sha256;
    }

    /** Returns an empty blob, or nothing if this host can only upload it. */
    static Optional<LocalBlob> create(BlobFiles files) {
        Optional<Path> root = files.root();
        Optional<MessageDigest> sha256 = NativeSha256.find();
        if (root.isEmpty() || sha256.isEmpty()) {
            return Optional.empty();
        }
        try {
            return Optional.of(new LocalBlob(files, new UnnamedFile(root.get()), sha256.get()));
        } catch (IOException e) {
            LOG.debug("failed to create a file in containerd's content store, uploading instead: {}", e.getMessage());
            return Optional.empty();
        }
    }

    @Override
    public void write(int value) throws IOException {
        write(new byte[] {(byte) value}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int offset, int length) throws IOException {
        int done = 0;
        while (done < length) {
            int taken = Math.min(buffer.remaining(), length - done);
            buffer.put(bytes, offset + done, taken);
            done += taken;
            if (!buffer.hasRemaining()) {
                writeBuffer();
            }
        }
    }

    private void writeBuffer() throws IOException {
        buffer.flip();
        sizeBytes += buffer.remaining();
        sha256.update(buffer.duplicate());
        try {
            while (buffer.hasRemaining()) {
                file.channel().write(buffer);
            }
            if (sizeBytes % WRITEBACK_BYTES == 0) {
                file.startWriteback();
            }
        } catch (IOException e) {
            throw new IOException("failed to store content: " + e.getMessage(), e);
        }
        buffer.clear();
    }

    /** Ends the blob, and returns its digest and size. */
    ContentStore.StoredBlob finish() throws IOException {
        writeBuffer();
        return new ContentStore.StoredBlob(Digests.format(sha256.digest()), sizeBytes);
    }

    /** Syncs the finished blob, and puts it where containerd looks for it, if possible. */
    void link(String digest) throws IOException {
        file.channel().force(true);
        Path target = files.file(digest).orElseThrow();
        try {
            Files.createDirectories(Objects.requireNonNull(target.getParent()));
            file.link(target, MODE);
        } catch (IOException e) {
            // Usually the file exists already. If not, containerd asks for the bytes.
            LOG.debug("failed to link blob {}: {}", digest, e.getMessage());
        }
    }

    /** Returns the bytes of the finished blob from an offset on. The stream is closed with this one. */
    InputStream read(long offset) throws IOException {
        return Channels.newInputStream(file.channel().position(offset));
    }

    @Override
    public void close() throws IOException {
        file.close();
    }
}
