package io.skep.containerd;

import com.google.protobuf.ByteString;
import io.grpc.ClientInterceptor;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.stub.BlockingClientCall;
import io.skep.containerd.content.WriteAction;
import io.skep.containerd.content.WriteContentRequest;
import io.skep.containerd.content.WriteContentResponse;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.util.Map;

/** Streams a blob into containerd's content store. containerd writes one chunk while the next is produced. */
final class ContentUpload extends OutputStream {
    static final int CHUNK_BYTES = 512 << 10;

    private final BlockingClientCall<WriteContentRequest, WriteContentResponse> call;
    private final WriteContentRequest template;
    private final BlobFiles files;
    private ByteString chunk = ByteString.EMPTY;
    private long sentBytes;
    private boolean responsePending;
    private WriteContentResponse reported = WriteContentResponse.getDefaultInstance();

    /** containerd aborted the upload. */
    static final class RejectedException extends IOException {
        private static final long serialVersionUID = 1;

        private final Status.Code code;

        RejectedException(String digest, StatusException cause) {
            super(
                    "failed to store content" + (digest.isEmpty() ? "" : " ") + digest + ": "
                            + cause.getStatus().getDescription(),
                    cause);
            code = cause.getStatus().getCode();
        }

        Status.Code code() {
            return code;
        }
    }

    /**
     * Opens the upload stream.
     *
     * @param whole request fields that are sent with every chunk
     * @param offset position of the first byte within the blob
     */
    ContentUpload(Containerd containerd, ClientInterceptor lease, WriteContentRequest.Builder whole, long offset) {
        this.call = containerd.uploads().withInterceptors(lease).write();
        this.template = whole.build();
        this.files = containerd.blobFiles();
        this.sentBytes = offset;
    }

    long sizeBytes() {
        return sentBytes + chunk.size();
    }

    @Override
    public void write(int value) throws IOException {
        write(new byte[] {(byte) value}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int offset, int length) throws IOException {
        int done = 0;
        while (done < length) {
            int taken = Math.min(CHUNK_BYTES - chunk.size(), length - done);
            chunk = chunk.concat(ByteString.copyFrom(bytes, offset + done, taken));
            done += taken;
            if (chunk.size() == CHUNK_BYTES) {
                send(template.toBuilder().setAction(WriteAction.WRITE), false);
            }
        }
    }

    /** Returns the digest of all bytes so far. containerd computes it anyway, so they are not hashed twice. */
    String digest() throws IOException {
        if (!chunk.isEmpty()) {
            send(template.toBuilder().setAction(WriteAction.WRITE), false);
        }
        send(template.toBuilder().setAction(WriteAction.STAT), false);
        if (reported.getDigest().isEmpty()) {
            throw new IOException("containerd reported no digest for upload " + template.getRef());
        }
        return reported.getDigest();
    }

    /** Continues after the bytes that containerd has already, and returns their number. Call it before any write. */
    long skipStored() throws IOException {
        send(template.toBuilder().setAction(WriteAction.STAT), false);
        sentBytes = reported.getOffset();
        return sentBytes;
    }

    /** Commits the upload and syncs it to disk. Succeeds if the blob already exists. */
    void commit(String digest, long sizeBytes, Map<String, String> labels) throws IOException {
        try {
            send(
                    template.toBuilder()
                            .setAction(WriteAction.COMMIT)
                            .setExpected(digest)
                            .setTotal(sizeBytes)
                            .putAllLabels(labels),
                    true);
        } catch (RejectedException e) {
            if (e.code() != Status.Code.ALREADY_EXISTS) {
                throw e;
            }
        }
        files.sync();
    }

    /**
     * Closes the stream cleanly so that a later call can resume. After a cancellation, containerd would still have the
     * upload open.
     */
    void pause() throws IOException {
        send(template.toBuilder().setAction(chunk.isEmpty() ? WriteAction.STAT : WriteAction.WRITE), true);
    }

    private void send(WriteContentRequest.Builder request, boolean isLast) throws IOException {
        request.setOffset(sentBytes).setData(chunk);
        sentBytes = sizeBytes();
        chunk = ByteString.EMPTY;
        try {
            // If the call has failed, the next read reports the cause.
            var _ = call.write(request.build());
            if (isLast) {
                call.halfClose();
            }
            if (responsePending) {
                awaitResponse();
            }
            responsePending = !isLast && request.getAction() != WriteAction.STAT;
            if (!responsePending) {
                awaitResponse();
            }
            if (isLast) {
                // Read the end of the stream, or the call leaks memory.
                var _ = call.read();
            }
        } catch (StatusException e) {
            throw new RejectedException(request.getExpected(), e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("upload interrupted");
        }
    }

    private void awaitResponse() throws StatusException, InterruptedException {
        WriteContentResponse response = call.read();
        if (response == null) {
            throw Status.UNAVAILABLE
                    .withDescription("containerd closed the upload stream")
                    .asException();
        }
        reported = response;
    }

    @Override
    public void close() {
        call.cancel("upload closed", null);
    }
}
