package io.skep.manager.rpc;

import com.google.protobuf.InvalidProtocolBufferException;
import io.grpc.Status;
import io.grpc.stub.CallStreamObserver;
import io.grpc.stub.ClientCallStreamObserver;
import io.grpc.stub.ClientResponseObserver;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import io.skep.raft.RaftTransport;
import io.skep.wire.RaftGrpc;
import io.skep.wire.RaftMessage;
import io.skep.wire.RaftPart;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Transports Raft messages between managers over gRPC streams, on the same port that serves nodes.
 *
 * <p>Streams are bidirectional, so the first manager to connect serves both directions, and a manager whose address the
 * others do not know yet can still talk to them. The receiver is notified immediately when the last stream to a peer
 * breaks. A failed connection is retried with the next message, after a backoff of up to {@value #PAUSE_MAX_MILLIS} ms.
 *
 * <p>Messages for a slow peer are queued up to {@value #QUEUE_BYTES_MAX} bytes, or one message of any size. Further
 * messages are dropped, which Raft tolerates. Large messages are {@linkplain RaftMessageSplitter split into parts}.
 */
public final class GrpcRaftTransport extends RaftGrpc.RaftImplBase implements RaftTransport {
    private static final Logger LOG = LoggerFactory.getLogger(GrpcRaftTransport.class);
    private static final int QUEUE_BYTES_MAX = 8 << 20;
    private static final int MESSAGE_BYTES_MAX = 64 << 20;
    private static final int PAUSE_MIN_MILLIS = 50;
    private static final int PAUSE_MAX_MILLIS = 1000;

    private final PeerChannels channels;
    private final ConcurrentHashMap<String, Peer> peers = new ConcurrentHashMap<>();
    private volatile @Nullable Receiver receiver;
    private volatile boolean stopped;

    public GrpcRaftTransport(PeerChannels channels) {
        this.channels = channels;
    }

    @Override
    public void start(Receiver next) {
        receiver = next;
    }

    @Override
    public void send(String nodeId, String address, RaftMessage message) {
        if (!stopped) {
            peers.computeIfAbsent(nodeId, Peer::new).send(address, message);
        }
    }

    @Override
    public void stop() {
        stopped = true;
        peers.values().forEach(Peer::close);
    }

    /** Accepts a stream from a peer, which is identified by its certificate. */
    @Override
    public StreamObserver<RaftMessage> exchange(StreamObserver<RaftMessage> answers) {
        ServerCallStreamObserver<RaftMessage> out = (ServerCallStreamObserver<RaftMessage>) answers;
        Peer peer = peers.computeIfAbsent(RpcCaller.current().nodeId(), Peer::new);
        PeerStream stream = new PeerStream(peer, out);
        out.setOnReadyHandler(stream::flush);
        out.setOnCancelHandler(() -> peer.broken(stream, "the peer closed the connection"));
        if (stopped) {
            out.onError(Status.UNAVAILABLE
                    .withDescription("this manager is stopping")
                    .asRuntimeException());
        } else {
            peer.opened(stream);
        }
        return stream.inbound();
    }

    /** Another manager and the streams to it. */
    private final class Peer {
        private final String nodeId;
        private @Nullable PeerStream ours;
        private @Nullable PeerStream theirs;
        private String address = "";
        private long retryNanos = System.nanoTime();
        private long pauseMillis = PAUSE_MIN_MILLIS;

        Peer(String nodeId) {
            this.nodeId = nodeId;
        }

        void send(String to, RaftMessage message) {
            PeerStream stream;
            synchronized (this) {
                if (!address.equals(to)) {
                    address = to;
                    retryNanos = System.nanoTime();
                    pauseMillis = PAUSE_MIN_MILLIS;
                }
                stream = theirs != null ? theirs : ours;
                if (stream == null) {
                    if (address.isEmpty() || System.nanoTime() - retryNanos < 0) {
                        return;
                    }
                    stream = dial();
                    if (stream == null) {
                        return;
                    }
                }
            }
            stream.send(message);
        }

        private @Nullable PeerStream dial() {
            // Schedule the retry now, in case the connection fails.
            pauseThenRetry();
            OutboundCall dialled = new OutboundCall(this);
            try {
                RaftGrpc.newStub(channels.to(nodeId, address))
                        .withExecutor(Runnable::run)
                        .exchange(dialled);
            } catch (RuntimeException e) {
                LOG.debug("raft: failed to open stream to peer node.id={}: {}", nodeId, e.toString());
                return null;
            }
            // A call that fails to start may already have been closed synchronously.
            PeerStream made = dialled.stream;
            ours = made == null || made.broken ? null : made;
            return ours;
        }

        private void pauseThenRetry() {
            retryNanos = System.nanoTime() + pauseMillis * 1_000_000;
            pauseMillis = Math.min(2 * pauseMillis, PAUSE_MAX_MILLIS);
        }

        synchronized void opened(PeerStream stream) {
            theirs = stream;
            stream.worked = true;
        }

        void received(PeerStream stream, RaftMessage message) {
            if (!stream.worked) {
                synchronized (this) {
                    stream.worked = true;
                    pauseMillis = PAUSE_MIN_MILLIS;
                }
            }
            Receiver to = receiver;
            if (to != null && !stopped) {
                to.received(nodeId, message);
            }
        }

        void broken(PeerStream stream, String reason) {
            boolean last;
            synchronized (this) {
                stream.broken = true;
                if (stream != ours && stream != theirs) {
                    return;
                }
                ours = ours == stream ? null : ours;
                theirs = theirs == stream ? null : theirs;
                last = ours == null && theirs == null && stream.worked;
            }
            LOG.debug("raft: stream closed node.id={}: {}", nodeId, reason);
            Receiver to = receiver;
            if (last && to != null && !stopped) {
                to.disconnected(nodeId);
            }
        }

        synchronized void close() {
            if (ours != null) {
                ours.end();
            }
            if (theirs != null) {
                theirs.end();
            }
            ours = null;
            theirs = null;
        }
    }

    /** The client side of a stream opened by this manager. */
    private static final class OutboundCall implements ClientResponseObserver<RaftMessage, RaftMessage> {
        private final Peer peer;
        private @Nullable PeerStream stream;
        private @Nullable StreamObserver<RaftMessage> inbound;

        OutboundCall(Peer peer) {
            this.peer = peer;
        }

        @Override
        public void beforeStart(ClientCallStreamObserver<RaftMessage> out) {
            PeerStream made = new PeerStream(peer, out);
            out.setOnReadyHandler(made::flush);
            inbound = made.inbound();
            stream = made;
        }

        @Override
        public void onNext(RaftMessage message) {
            if (inbound != null) {
                inbound.onNext(message);
            }
        }

        @Override
        public void onError(Throwable failure) {
            if (inbound != null) {
                inbound.onError(failure);
            }
        }

        @Override
        public void onCompleted() {
            if (inbound != null) {
                inbound.onCompleted();
            }
        }
    }

    /** One stream to a peer, opened by either side. */
    private static final class PeerStream {
        private final Peer peer;
        private final CallStreamObserver<RaftMessage> out;
        private final ArrayDeque<RaftMessage> queue = new ArrayDeque<>();
        private final RaftMessageSplitter splitter = new RaftMessageSplitter();
        private long queuedBytes;
        private boolean ended;
        private volatile boolean worked;
        private volatile boolean broken;
        private @Nullable ByteArrayOutputStream parts;

        PeerStream(Peer peer, CallStreamObserver<RaftMessage> out) {
            this.peer = peer;
            this.out = out;
        }

        synchronized void send(RaftMessage message) {
            int size = message.getSerializedSize();
            if (queuedBytes > 0 && queuedBytes + size > QUEUE_BYTES_MAX) {
                return;
            }
            for (RaftMessage part : splitter.split(message)) {
                queue.add(part);
                queuedBytes += part.getSerializedSize();
            }
            flush();
        }

        synchronized void flush() {
            while (!ended && !queue.isEmpty() && out.isReady()) {
                RaftMessage message = queue.remove();
                queuedBytes -= message.getSerializedSize();
                try {
                    out.onNext(message);
                } catch (RuntimeException e) {
                    // The call is over; its end is reported to the other observer.
                    ended = true;
                    LOG.debug("raft: failed to send message node.id={}: {}", peer.nodeId, e.toString());
                }
            }
        }

        synchronized void end() {
            if (ended) {
                return;
            }
            ended = true;
            try {
                out.onCompleted();
            } catch (RuntimeException e) {
                LOG.debug("raft: stream was already closed node.id={}: {}", peer.nodeId, e.toString());
            }
        }

        StreamObserver<RaftMessage> inbound() {
            return new StreamObserver<>() {
                @Override
                public void onNext(RaftMessage message) {
                    RaftMessage whole = message.hasPart() ? join(message.getPart()) : message;
                    if (whole != null) {
                        peer.received(PeerStream.this, whole);
                    }
                }

                @Override
                public void onError(Throwable failure) {
                    peer.broken(PeerStream.this, failure.toString());
                }

                @Override
                public void onCompleted() {
                    peer.broken(PeerStream.this, "the peer is stopping");
                    end();
                }
            };
        }

        private @Nullable RaftMessage join(RaftPart part) {
            ByteArrayOutputStream joined =
                    parts == null ? new ByteArrayOutputStream(2 * RaftMessageSplitter.PART_BYTES) : parts;
            parts = joined;
            try {
                if (joined.size() + part.getData().size() > MESSAGE_BYTES_MAX) {
                    throw new IOException("message exceeds " + MESSAGE_BYTES_MAX + " bytes");
                }
                part.getData().writeTo(joined);
                if (!part.getLast()) {
                    return null;
                }
                parts = null;
                return RaftMessage.parseFrom(joined.toByteArray());
            } catch (InvalidProtocolBufferException e) {
                LOG.warn("raft: failed to parse reassembled message node.id={}", peer.nodeId, e);
            } catch (IOException e) {
                LOG.warn("raft: dropping message from peer node.id={}: {}", peer.nodeId, e.getMessage());
                parts = null;
            }
            return null;
        }
    }
}
