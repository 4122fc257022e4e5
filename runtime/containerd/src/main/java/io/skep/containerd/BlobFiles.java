package io.skep.containerd;

import io.skep.containerd.introspection.IntrospectionGrpc;
import io.skep.containerd.introspection.PluginsRequest;
import io.skep.linux.DiskSync;
import java.io.EOFException;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/**
 * The directory in which containerd stores blobs.
 *
 * <p>containerd 1.x syncs a new blob and its database, but not the rename that moves the blob here. A power cut in the
 * next seconds would leave a record without a file.
 */
final class BlobFiles {
    private static final String PLUGIN_TYPE = "io.containerd.content.v1";
    private static final String SHA256 = "sha256:";
    private static final int BUFFER_BYTES = 64 << 10;

    private final IntrospectionGrpc.IntrospectionBlockingStub introspection;

    /** Empty until containerd has been queried, and for a content store without a local directory. */
    private volatile Optional<Path> known = Optional.empty();

    BlobFiles(IntrospectionGrpc.IntrospectionBlockingStub introspection) {
        this.introspection = introspection;
    }

    private Optional<Path> directory() {
        if (known.isEmpty()) {
            known = introspection.plugins(PluginsRequest.getDefaultInstance()).getPluginsList().stream()
                    .filter(plugin -> plugin.getType().equals(PLUGIN_TYPE) && plugin.containsExports("root"))
                    .map(plugin -> Path.of(plugin.getExportsOrThrow("root"), "blobs", "sha256"))
                    .findFirst();
        }
        return known;
    }

    /** Returns the content store's directory, or its parent until containerd 2 creates it for the first blob. */
    Optional<Path> root() {
        return directory()
                .map(blobs -> blobs.resolve("../..").normalize())
                .map(store ->
                        Files.isDirectory(store) ? store : store.resolve("..").normalize());
    }

    /** Makes the blobs that were committed so far survive a power cut. */
    void sync() throws IOException {
        Optional<Path> directory = directory().filter(Files::isDirectory);
        if (directory.isPresent()) {
            DiskSync.directory(directory.get());
        }
    }

    /** Returns the file of a blob, unless the content store has no local directory. */
    Optional<Path> file(String digest) {
        return directory()
                .filter(_ -> digest.startsWith(SHA256))
                .map(directory -> directory.resolve(digest.substring(SHA256.length())));
    }

    /** Writes a range of a blob's file to a stream. */
    static void copy(Path file, long offset, long length, OutputStream out) throws IOException {
        ByteBuffer buffer = ByteBuffer.allocate(BUFFER_BYTES);
        try (FileChannel channel = FileChannel.open(file)) {
            for (long done = 0; done < length; done += buffer.position()) {
                buffer.clear().limit((int) Math.min(BUFFER_BYTES, length - done));
                if (channel.read(buffer, offset + done) < 0) {
                    throw new EOFException("failed to read " + file
                            + ": the file is truncated; remove its image, and pull or load it again");
                }
                out.write(buffer.array(), 0, buffer.position());
            }
        }
    }

    /** Whether the file of a blob is absent, or at least not visible to this process. */
    boolean isMissing(String digest) {
        return digest.startsWith(SHA256)
                && directory()
                        .filter(directory -> Files.notExists(directory.resolve(digest.substring(SHA256.length()))))
                        .isPresent();
    }
}
