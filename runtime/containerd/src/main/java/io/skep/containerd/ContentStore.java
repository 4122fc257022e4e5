package io.skep.containerd;

import com.google.protobuf.FieldMask;
import io.grpc.ClientInterceptor;
import io.grpc.Context;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.skep.containerd.content.AbortRequest;
import io.skep.containerd.content.DeleteContentRequest;
import io.skep.containerd.content.Info;
import io.skep.containerd.content.InfoRequest;
import io.skep.containerd.content.InfoResponse;
import io.skep.containerd.content.ListContentRequest;
import io.skep.containerd.content.ListContentResponse;
import io.skep.containerd.content.ReadContentRequest;
import io.skep.containerd.content.ReadContentResponse;
import io.skep.containerd.content.StatusRequest;
import io.skep.containerd.content.UpdateRequest;
import io.skep.containerd.content.WriteContentRequest;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Iterator;
import java.util.Map;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A client for containerd's content store: manifests, configs and layers, addressed by digest.
 *
 * <p>Writes are atomic: containerd verifies digest and size before it commits a blob. It keeps the data of an
 * interrupted upload under the upload's reference, so that the next attempt can resume.
 */
public final class ContentStore {
    private static final Logger LOG = LoggerFactory.getLogger(ContentStore.class);

    private final Containerd containerd;

    public ContentStore(Containerd containerd) {
        this.containerd = containerd;
    }

    public boolean has(String digest) {
        return info(digest).isPresent();
    }

    /** Returns the size and labels of a blob, if it exists. */
    public Optional<Info> info(String digest) {
        InfoRequest request = InfoRequest.newBuilder().setDigest(digest).build();
        Optional<Info> info = Containerd.ignoreNotFound(
                        () -> containerd.content().info(request))
                .map(InfoResponse::getInfo);
        return info.isPresent() && dropIfLost(digest) ? Optional.empty() : info;
    }

    /** Deletes the record of a blob whose file was lost in a power cut, so that the blob can be stored again. */
    private boolean dropIfLost(String digest) {
        if (!containerd.blobFiles().isMissing(digest)) {
            return false;
        }
        try {
            // Confirm with containerd, which may run in another mount namespace.
            var _ = readPrefix(digest, 1);
            return false;
        } catch (IOException e) {
            if (Status.fromThrowable(e).getCode() != Status.Code.NOT_FOUND) {
                return false;
            }
        }
        DeleteContentRequest request =
                DeleteContentRequest.newBuilder().setDigest(digest).build();
        if (Containerd.ignoreNotFound(() -> containerd.content().delete(request))
                .isPresent()) {
            LOG.warn("blob {} is missing on disk; pull or load its image again to restore it", digest);
        }
        return true;
    }

    /** Returns the sizes of all stored blobs in bytes, by digest. */
    public Map<String, Long> sizes() {
        Map<String, Long> sizes = new HashMap<>();
        Iterator<ListContentResponse> parts = containerd.content().list(ListContentRequest.getDefaultInstance());
        while (parts.hasNext()) {
            for (Info info : parts.next().getInfoList()) {
                if (!dropIfLost(info.getDigest())) {
                    sizes.put(info.getDigest(), info.getSize());
                }
            }
        }
        return sizes;
    }

    /** Adds labels to a blob, preserving its other labels. */
    public void label(String digest, Map<String, String> labels) {
        FieldMask.Builder mask = FieldMask.newBuilder();
        labels.keySet().forEach(key -> mask.addPaths("labels." + key));
        var _ = containerd
                .content()
                .update(UpdateRequest.newBuilder()
                        .setInfo(Info.newBuilder().setDigest(digest).putAllLabels(labels))
                        .setUpdateMask(mask)
                        .build());
    }

    /** Returns the number of bytes uploaded so far, or 0 if the upload does not exist. */
    public long uploadedBytes(String reference) {
        return findUpload(reference).orElse(0L);
    }

    /** Returns the number of bytes uploaded so far, if the upload exists. */
    public Optional<Long> findUpload(String reference) {
        StatusRequest request = StatusRequest.newBuilder().setRef(reference).build();
        return Containerd.ignoreNotFound(() -> containerd.content().status(request))
                .map(answer -> answer.getStatus().getOffset());
    }

    /**
     * Stores a blob.
     *
     * @param reference identifies the upload, so that it can be resumed
     * @param offset position of {@code in} within the blob, from {@link #uploadedBytes}
     * @param size total blob size in bytes
     * @param labels stored with the blob; some are references for containerd's garbage collector
     * @param lease protects the blob from garbage collection until it is referenced
     * @throws IOException if the data cannot be read or stored, or does not match the digest
     */
    public void write(
            String reference,
            String digest,
            long offset,
            long size,
            InputStream in,
            Map<String, String> labels,
            ClientInterceptor lease)
            throws IOException, InterruptedException {
        if (has(digest)) {
            return;
        }
        try (ContentUpload upload = new ContentUpload(
                containerd, lease, writeRequest(reference).setTotal(size).setExpected(digest), offset)) {
            send(in, upload);
            upload.commit(digest, size, labels);
        } catch (IOException e) {
            if (!isRejection(e, Status.Code.ALREADY_EXISTS)) {
                throw failure(reference, e);
            }
        }
    }

    /** The digest and size of a stored blob. */
    public record StoredBlob(String digest, long size) {}

    /** Produces the bytes of a blob. */
    @FunctionalInterface
    public interface Source {
        /** Writes the blob without closing the stream, and returns its labels. */
        Map<String, String> write(OutputStream out) throws IOException;
    }

    /** Stores a blob whose digest is not known in advance. */
    public StoredBlob write(String reference, InputStream in, Lease lease) throws IOException, InterruptedException {
        return write(reference, lease, out -> {
            in.transferTo(out);
            return Map.of();
        });
    }

    /** Stores a blob as {@code source} produces it. */
    public StoredBlob write(String reference, Lease lease, Source source) throws IOException, InterruptedException {
        Optional<LocalBlob> local = LocalBlob.create(containerd.blobFiles());
        try {
            return local.isPresent()
                    ? writeLocally(local.get(), reference, lease, source)
                    : upload(reference, lease, source);
        } catch (IOException e) {
            throw failure(reference, e);
        }
    }

    private StoredBlob writeLocally(LocalBlob blob, String reference, Lease lease, Source source) throws IOException {
        try (blob) {
            Map<String, String> labels = source.write(blob);
            StoredBlob stored = blob.finish();
            if (retain(stored.digest(), lease)) {
                return stored;
            }
            blob.link(stored.digest());
            WriteContentRequest.Builder request =
                    writeRequest(reference).setTotal(stored.size()).setExpected(stored.digest());
            try (ContentUpload upload = new ContentUpload(containerd, lease.interceptor(), request, 0)) {
                // Nothing is left to send, unless containerd shares no content or has just collected the file.
                blob.read(upload.skipStored()).transferTo(upload);
                upload.commit(stored.digest(), stored.size(), labels);
            } catch (IOException e) {
                if (!isRejection(e, Status.Code.ALREADY_EXISTS)) {
                    throw e;
                }
            }
            return stored;
        }
    }

    /** Stores a blob through the API alone. */
    StoredBlob upload(String reference, Lease lease, Source source) throws IOException {
        try (ContentUpload upload = new ContentUpload(containerd, lease.interceptor(), writeRequest(reference), 0)) {
            Map<String, String> labels = source.write(upload);
            StoredBlob stored = new StoredBlob(upload.digest(), upload.sizeBytes());
            var _ = retain(stored.digest(), lease);
            upload.commit(stored.digest(), stored.size(), labels);
            return stored;
        }
    }

    /**
     * Prepares the commit of a blob, and returns whether it exists already. An upload would not add an existing blob to
     * the lease, and containerd would discard it for a record whose file is lost.
     */
    private boolean retain(String digest, Lease lease) {
        lease.addContent(digest);
        return has(digest);
    }

    /**
     * Appends a chunk to an upload. Even an empty chunk creates the upload.
     *
     * @param reference identifies the upload
     * @param offset position of the chunk, from {@link #uploadedBytes}
     * @return the offset after the chunk
     */
    public long append(String reference, long offset, InputStream in, Lease lease)
            throws IOException, InterruptedException {
        try (ContentUpload upload =
                new ContentUpload(containerd, lease.interceptor(), writeRequest(reference), offset)) {
            send(in, upload);
            upload.pause();
            return upload.sizeBytes();
        } catch (IOException e) {
            throw failure(reference, e);
        }
    }

    /**
     * Commits an upload as a blob.
     *
     * @throws IOException if the digest does not match
     */
    public void commit(String reference, String digest, Lease lease) throws IOException, InterruptedException {
        if (retain(digest, lease)) {
            abort(reference);
            return;
        }
        long size = uploadedBytes(reference);
        try (ContentUpload upload = new ContentUpload(containerd, lease.interceptor(), writeRequest(reference), size)) {
            upload.commit(digest, size, Map.of());
        } catch (IOException e) {
            throw failure(reference, e);
        }
    }

    private static WriteContentRequest.Builder writeRequest(String reference) {
        return WriteContentRequest.newBuilder().setRef(reference);
    }

    /** Uploads the whole stream. If reading fails, the partial upload is preserved for a retry. */
    private static void send(InputStream in, ContentUpload upload) throws IOException {
        try {
            in.transferTo(upload);
        } catch (IOException | RuntimeException e) {
            if (!(e instanceof ContentUpload.RejectedException)) {
                upload.pause();
            }
            throw e;
        }
    }

    private static boolean isRejection(IOException e, Status.Code code) {
        return e instanceof ContentUpload.RejectedException refused && refused.code() == code;
    }

    private IOException failure(String reference, IOException e) throws InterruptedException {
        if (Thread.interrupted()) {
            throw new InterruptedException(e.getMessage());
        }
        if (isRejection(e, Status.Code.FAILED_PRECONDITION)) {
            // The uploaded data is invalid, so a retry must start from the beginning.
            abort(reference);
        }
        return e;
    }

    /** Makes a blob available as a file that must not be changed: a hard link if possible, and otherwise a copy. */
    public void linkOrCopy(String digest, Path target) throws IOException {
        Optional<Path> file = containerd.blobFiles().file(digest);
        try {
            if (file.isPresent()) {
                Files.createLink(target, file.get());
                return;
            }
        } catch (FileSystemException _) {
            // containerd's directory is on another file system.
        }
        try (OutputStream out = Files.newOutputStream(target)) {
            copy(digest, out);
        }
    }

    /** Discards an upload. */
    public void abort(String reference) {
        AbortRequest request = AbortRequest.newBuilder().setRef(reference).build();
        var _ = Containerd.ignoreNotFound(() -> containerd.content().abort(request));
    }

    /**
     * Reads a small blob into memory.
     *
     * @param max size limit in bytes; a larger blob is an error
     */
    public byte[] read(String digest, int max) throws IOException {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        copyFromApi(digest, 0, Long.MAX_VALUE, new OutputStream() {
            @Override
            public void write(int b) throws IOException {
                write(new byte[] {(byte) b}, 0, 1);
            }

            @Override
            public void write(byte[] bytes, int offset, int length) throws IOException {
                if (out.size() + length > max) {
                    throw new IOException("content " + digest + " is larger than " + max + " bytes");
                }
                out.write(bytes, offset, length);
            }
        });
        return out.toByteArray();
    }

    /** Returns up to {@code length} bytes from the start of a blob. */
    public byte[] readPrefix(String digest, int length) throws IOException {
        return read(digest, 0, length);
    }

    /** Returns up to {@code length} bytes of a blob, starting at {@code offset}. */
    public byte[] read(String digest, long offset, int length) throws IOException {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        // containerd takes a length of 0 for the whole blob.
        if (length > 0) {
            copyFromApi(digest, offset, length, out);
        }
        return out.toByteArray();
    }

    /** Writes a blob to a stream. */
    public void copy(String digest, OutputStream out) throws IOException {
        copyRange(digest, 0, Long.MAX_VALUE, out);
    }

    /**
     * Writes up to {@code length} bytes of a blob to a stream, from its file if that is accessible. containerd's API
     * sends messages of 1 MiB, with which a few slow readers keep a small heap in full collections.
     */
    public void copyRange(String digest, long offset, long length, OutputStream out) throws IOException {
        Optional<Info> info;
        try {
            // The directory also has the blobs of other namespaces.
            info = info(digest);
        } catch (StatusRuntimeException e) {
            throw readFailure(digest, e);
        }
        long count =
                info.map(known -> Math.min(length, known.getSize() - offset)).orElse(length);
        if (count <= 0) {
            return;
        }
        Optional<Path> file = info.flatMap(known -> containerd.blobFiles().file(known.getDigest()))
                .filter(Files::isReadable);
        if (file.isPresent()) {
            BlobFiles.copy(file.get(), offset, count, out);
        } else {
            copyFromApi(digest, offset, count, out);
        }
    }

    private void copyFromApi(String digest, long offset, long length, OutputStream out) throws IOException {
        ReadContentRequest request = ReadContentRequest.newBuilder()
                .setDigest(digest)
                .setOffset(offset)
                .setSize(length)
                .build();
        // Without cancellation, an aborted read would leak the call and its buffers.
        Context.CancellableContext context = Context.current().withCancellation();
        Context before = context.attach();
        try {
            Iterator<ReadContentResponse> parts = containerd.content().read(request);
            while (parts.hasNext()) {
                parts.next().getData().writeTo(out);
            }
        } catch (StatusRuntimeException e) {
            throw readFailure(digest, e);
        } finally {
            context.detach(before);
            context.cancel(null);
        }
    }

    private static IOException readFailure(String digest, StatusRuntimeException e) {
        return new IOException(
                "failed to read content " + digest + ": " + e.getStatus().getDescription(), e);
    }
}
