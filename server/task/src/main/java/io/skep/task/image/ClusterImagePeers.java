package io.skep.task.image;

import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.stub.BlockingClientCall;
import io.skep.agent.transport.ManagerConnector;
import io.skep.agent.transport.ManagerTransport.Connection;
import io.skep.common.Times;
import io.skep.image.ImagePeers;
import io.skep.image.oci.ContentDescriptor;
import io.skep.wire.ClusterImagesGrpc;
import io.skep.wire.ImagePart;
import io.skep.wire.ReadImageRequest;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Fetches image blobs from other nodes of the cluster, relayed by a manager. */
public final class ClusterImagePeers implements ImagePeers {
    private static final Logger LOG = LoggerFactory.getLogger(ClusterImagePeers.class);

    /** How long to wait for another node that is fetching the same blob, before fetching it here too. */
    private static final Duration TIMEOUT = Duration.ofMinutes(10);

    private final ManagerConnector managers;

    public ClusterImagePeers(ManagerConnector managers) {
        this.managers = managers;
    }

    @Override
    public Lookup lookup(String image) {
        return new PullSession(image);
    }

    /** The requests of one pull, over one connection. */
    private final class PullSession implements Lookup {
        private final String image;
        private @Nullable Connection connection;
        private boolean refused;

        PullSession(String image) {
            this.image = image;
        }

        private synchronized @Nullable Connection connection() {
            if (connection == null && !refused) {
                try {
                    connection = managers.openCurrent();
                } catch (IOException e) {
                    disable(e);
                }
            }
            return refused ? null : connection;
        }

        private synchronized void disable(Exception why) {
            LOG.debug("image peers: not querying other nodes for {}: {}", image, why.getMessage());
            refused = true;
        }

        @Override
        public Optional<Response> read(String digest, long offset, String fingerprint) throws InterruptedException {
            Connection to = connection();
            if (to == null) {
                return Optional.empty();
            }
            BlockingClientCall<?, ImagePart> call = ClusterImagesGrpc.newBlockingV2Stub(to.channel())
                    .read(ReadImageRequest.newBuilder()
                            .setImage(image)
                            .setDigest(digest)
                            .setOffset(offset)
                            .setCredentialsFingerprint(fingerprint)
                            .build());
            boolean answered = false;
            try {
                ImagePart head = call.read(TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
                if (head != null) {
                    answered = true;
                    return Optional.of(new BlobStream(head, call));
                }
            } catch (StatusException e) {
                switch (e.getStatus().getCode()) {
                    // Docker managers lack this RPC; others may deny this node access.
                    case UNIMPLEMENTED, PERMISSION_DENIED, UNAVAILABLE -> disable(e);
                    default ->
                        LOG.debug(
                                "image peers: blob {} of {} is not available from another node: {}",
                                digest,
                                image,
                                e.getMessage());
                }
            } catch (TimeoutException e) {
                LOG.info("image peers: timed out waiting for another node to fetch blob {} of {}", digest, image);
            } finally {
                if (!answered) {
                    call.cancel("no longer needed", null);
                }
            }
            return Optional.empty();
        }

        @Override
        public synchronized void close() {
            if (connection != null) {
                connection.close();
            }
        }
    }

    /** A blob that is being received. */
    private static final class BlobStream extends InputStream implements ImagePeers.Response {
        private final ImagePart head;
        private final BlockingClientCall<?, ImagePart> call;
        private InputStream piece = InputStream.nullInputStream();

        BlobStream(ImagePart head, BlockingClientCall<?, ImagePart> call) {
            this.head = head;
            this.call = call;
        }

        @Override
        public boolean isMissing() {
            return head.getNowhere();
        }

        @Override
        public ContentDescriptor content() {
            return new ContentDescriptor(head.getMediaType(), head.getDigest(), head.getSize());
        }

        @Override
        public Instant taggedAt() {
            return Times.of(head.getNamedAt());
        }

        @Override
        public boolean isPrivate() {
            return head.getNeedsCredentials();
        }

        @Override
        public boolean isFallback() {
            return head.getFallback();
        }

        @Override
        public boolean isKept() {
            return head.getKept();
        }

        @Override
        public InputStream in() {
            return this;
        }

        @Override
        public int read() throws IOException {
            byte[] one = new byte[1];
            return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
        }

        @Override
        public int read(byte[] bytes, int offset, int length) throws IOException {
            int count = piece.read(bytes, offset, length);
            while (count < 0) {
                ImagePart next = next();
                if (next == null) {
                    return -1;
                }
                piece = next.getData().newInput();
                count = piece.read(bytes, offset, length);
            }
            return count;
        }

        private @Nullable ImagePart next() throws IOException {
            try {
                return call.read();
            } catch (StatusException e) {
                Status status = e.getStatus();
                throw new IOException("transfer from another node failed: " + status.getDescription(), e);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new IOException("interrupted", e);
            }
        }

        @Override
        public void close() {
            call.cancel("no longer needed", null);
        }
    }
}
