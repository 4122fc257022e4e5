package io.skep.builder.buildkit.session;

import com.google.protobuf.ByteString;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientInterceptors;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.BlockingClientCall;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.MetadataUtils;
import io.skep.common.ChunkedInput;
import io.skep.common.Digests;
import io.skep.containerd.content.ContentGrpc;
import io.skep.containerd.content.InfoRequest;
import io.skep.containerd.content.ReadContentRequest;
import io.skep.containerd.content.WriteAction;
import io.skep.containerd.content.WriteContentRequest;
import io.skep.containerd.content.WriteContentResponse;
import io.skep.engine.workspace.BuildContents;
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.ImageConfig;
import io.skep.image.oci.ImageDocument;
import io.skep.image.oci.OciJson;
import io.skep.image.oci.OciPlatform;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.Comparator;
import java.util.List;
import java.util.UUID;

/**
 * An OCI layout directory of the client, which serves it as a containerd content store: a local cache, a named context,
 * or the output of {@code type=oci,tar=false}.
 */
public final class ClientContentStore {
    /** Clients accept messages of 4 MiB. */
    private static final int CHUNK_BYTES = 1 << 20;

    private static final int INDEX_DEPTH_MAX = 3;

    private final Channel channel;

    /** @param id {@code local:DIRECTORY}, {@code oci:NAME} or {@code export} */
    public ClientContentStore(ClientSession session, String id) {
        Metadata headers = new Metadata();
        headers.put(ClientSession.metadataKey("buildkit-attachable-store-id"), id);
        channel = ClientInterceptors.intercept(session.channel(), MetadataUtils.newAttachHeadersInterceptor(headers));
    }

    /** An image for one platform. */
    public record Image(String manifestDigest, String id, OciJson configuration, List<ContentDescriptor> layers) {}

    /** Reads the image with a manifest digest, or selects the platform's image if the digest is an index. */
    public Image image(String digest, OciPlatform platform) throws IOException {
        String current = digest;
        for (int depth = 0; depth <= INDEX_DEPTH_MAX; depth++) {
            switch (ImageDocument.parse("", read(current, size(current), ImageDocument.BYTES_MAX))) {
                case ImageDocument.Manifest(ContentDescriptor config, List<ContentDescriptor> layers) -> {
                    OciJson configuration = OciJson.parse(read(config.digest(), config.size(), ImageConfig.BYTES_MAX));
                    if (configuration.object("rootfs").strings("diff_ids").size() != layers.size()) {
                        throw new IOException(
                                "invalid manifest " + current + ": its layers do not match the image configuration");
                    }
                    return new Image(current, config.digest(), configuration, layers);
                }
                case ImageDocument.Index(List<ContentDescriptor> entries) ->
                    current = entries.stream()
                            .filter(entry -> distance(platform, entry) != OciPlatform.UNUSABLE)
                            .min(Comparator.comparingInt(entry -> distance(platform, entry)))
                            .orElseThrow(() -> new IOException("no image for " + platform + " in " + digest))
                            .digest();
            }
        }
        throw new IOException("image index " + digest + " is nested too deeply");
    }

    private static int distance(OciPlatform wanted, ContentDescriptor entry) {
        // An entry without a platform, such as a nested index, is the last choice.
        return entry.platform().map(each -> wanted.distance(each, false)).orElse(OciPlatform.UNUSABLE - 1);
    }

    private long size(String digest) throws IOException {
        try {
            return ContentGrpc.newBlockingStub(channel)
                    .info(InfoRequest.newBuilder().setDigest(digest).build())
                    .getInfo()
                    .getSize();
        } catch (StatusRuntimeException e) {
            throw failure("read", digest, e.getStatus());
        }
    }

    private byte[] read(String digest, long size, int max) throws IOException {
        if (size > max) {
            throw new IOException("blob " + digest + " is larger than " + max + " bytes");
        }
        byte[] bytes = open(new ContentDescriptor("", digest, size)).readNBytes((int) size);
        if (!Digests.of(bytes).equals(digest)) {
            throw new IOException("client blob " + digest + " is corrupt: digest mismatch");
        }
        return bytes;
    }

    public InputStream open(ContentDescriptor blob) {
        return new ChunkedInput(offset -> {
            ByteArrayOutputStream chunk = new ByteArrayOutputStream();
            if (offset < blob.size()) {
                try {
                    ContentGrpc.newBlockingStub(channel)
                            .read(ReadContentRequest.newBuilder()
                                    .setDigest(blob.digest())
                                    .setOffset(offset)
                                    .setSize(Math.min(CHUNK_BYTES, blob.size() - offset))
                                    .build())
                            .forEachRemaining(
                                    part -> chunk.writeBytes(part.getData().toByteArray()));
                } catch (StatusRuntimeException e) {
                    throw failure("read", blob.digest(), e.getStatus());
                }
            }
            return chunk.toByteArray();
        });
    }

    /** Sends the blobs that the client does not have yet. */
    public void write(List<ContentDescriptor> blobs, BuildContents contents) throws IOException, InterruptedException {
        for (ContentDescriptor blob : blobs) {
            BlockingClientCall<WriteContentRequest, WriteContentResponse> call =
                    ClientCalls.blockingBidiStreamingCall(channel, ContentGrpc.getWriteMethod(), CallOptions.DEFAULT);
            try (InputStream in = contents.open(blob)) {
                write(call, blob, in);
            } catch (StatusException e) {
                if (e.getStatus().getCode() != Status.Code.ALREADY_EXISTS) {
                    throw failure("write", blob.digest(), e.getStatus());
                }
            } finally {
                call.cancel("transfer finished", null);
            }
        }
    }

    private static void write(
            BlockingClientCall<WriteContentRequest, WriteContentResponse> call, ContentDescriptor blob, InputStream in)
            throws IOException, InterruptedException, StatusException {
        // The client locks a reference, and the targets of one bake may send the same blob at the same time.
        WriteContentRequest.Builder request = WriteContentRequest.newBuilder()
                .setRef("skep-" + UUID.randomUUID())
                .setTotal(blob.size())
                .setExpected(blob.digest());
        exchange(call, request.setAction(WriteAction.STAT).build());
        long offset = 0;
        for (byte[] chunk = in.readNBytes(CHUNK_BYTES); chunk.length > 0; chunk = in.readNBytes(CHUNK_BYTES)) {
            exchange(
                    call,
                    request.setAction(WriteAction.WRITE)
                            .setOffset(offset)
                            .setData(ByteString.copyFrom(chunk))
                            .build());
            offset += chunk.length;
        }
        exchange(
                call,
                request.setAction(WriteAction.COMMIT)
                        .setOffset(offset)
                        .clearData()
                        .build());
    }

    private static void exchange(
            BlockingClientCall<WriteContentRequest, WriteContentResponse> call, WriteContentRequest request)
            throws IOException, InterruptedException, StatusException {
        var _ = call.write(request);
        if (call.read() == null) {
            throw new IOException("failed to upload blob " + request.getExpected() + ": client closed the stream");
        }
    }

    private static IOException failure(String verb, String digest, Status status) {
        String reason = status.getDescription() == null ? status.getCode().toString() : status.getDescription();
        return new IOException("failed to " + verb + " blob " + digest + " in the client's directory: " + reason);
    }
}
