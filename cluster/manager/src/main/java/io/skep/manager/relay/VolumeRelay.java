package io.skep.manager.relay;

import io.grpc.Status;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import io.skep.control.data.node.VolumeOperations;
import io.skep.manager.rpc.AsyncResponses;
import io.skep.store.ClusterState;
import io.skep.store.Commit;
import io.skep.wire.PeriodicOrder;
import io.skep.wire.VolumeFrame;
import io.skep.wire.VolumeOperation;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Connects the source and the target of a volume move or of a periodic pass, which both call this manager because
 * either may be behind NAT.
 *
 * <p>A node is accepted only with its own operation of a move's current attempt, and the connection ends with that
 * attempt. Nodes accept no connections, so there is no other way to a volume's data. Frames are requested only while
 * their receiver is ready, so a move buffers about a megabyte.
 */
public final class VolumeRelay {
    private static final int PEER_TIMEOUT_SECONDS = 30;

    /** These two keep several frames in flight, which saves a wake-up and a system call for most of them. */
    private static final int FRAMES_AHEAD = 4;

    private static final int QUEUED_BYTES_MAX = 512 << 10;

    private final Supplier<CompletableFuture<ClusterState>> read;
    private final Supplier<ClusterState> localState;
    private final ScheduledExecutorService executor;

    /** The accepted streams, by move ID and role. This object's monitor guards all state. */
    private final Map<String, NodeStream> streams = new LinkedHashMap<>();

    /**
     * Creates a relay.
     *
     * @param read completes when the local state has all committed changes
     */
    public VolumeRelay(
            Supplier<CompletableFuture<ClusterState>> read,
            Supplier<ClusterState> localState,
            ScheduledExecutorService executor) {
        this.read = read;
        this.localState = localState;
        this.executor = executor;
    }

    StreamObserver<VolumeFrame> accept(String nodeId, ServerCallStreamObserver<VolumeFrame> out) {
        NodeStream stream = new NodeStream(nodeId, out);
        out.disableAutoRequest();
        out.setOnReadyThreshold(QUEUED_BYTES_MAX);
        out.setOnCancelHandler(stream::onCompleted);
        out.setOnReadyHandler(stream::onReady);
        out.request(1);
        return stream;
    }

    /** Closes the streams of move attempts that have ended. */
    public void committed(Commit commit) {
        if (commit.before().volumes() != commit.after().volumes()) {
            executor.execute(this::closeWithdrawn);
        }
    }

    private synchronized void closeWithdrawn() {
        for (NodeStream stream : List.copyOf(streams.values())) {
            if (stream.operation() == null) {
                stream.close(Status.ABORTED.withDescription("this attempt of the move has ended"));
            }
        }
    }

    /** One node's call. */
    private final class NodeStream implements StreamObserver<VolumeFrame> {
        private final String nodeId;
        private final ServerCallStreamObserver<VolumeFrame> out;
        private VolumeFrame first = VolumeFrame.getDefaultInstance();
        private String key = "";
        private @Nullable NodeStream peer;

        /** How many of this node's next frames have yet to be requested. */
        private int held = FRAMES_AHEAD;

        private boolean closed;

        NodeStream(String nodeId, ServerCallStreamObserver<VolumeFrame> out) {
            this.nodeId = nodeId;
            this.out = out;
        }

        @Nullable
        VolumeOperation operation() {
            return VolumeOperations.find(localState.get(), nodeId, first.getVolume(), first.getOperationId());
        }

        @Override
        public void onNext(VolumeFrame frame) {
            synchronized (VolumeRelay.this) {
                if (peer != null) {
                    if (!closed) {
                        peer.out.onNext(frame);
                        held++;
                        peer.onReady();
                    }
                    return;
                }
                first = frame;
            }
            var _ = read.get().whenCompleteAsync((_, failure) -> join(failure), executor);
        }

        private void join(@Nullable Throwable failure) {
            synchronized (VolumeRelay.this) {
                VolumeOperation operation = operation();
                if (closed) {
                    return;
                } else if (failure != null) {
                    close(AsyncResponses.status(failure).getStatus());
                } else if (operation != null && operation.hasSend()) {
                    pair(operation.getSend().getMoveId(), "/send", "/receive");
                } else if (hasRole(operation, PeriodicOrder.Role.SEND)) {
                    pair(passId(), "/send", "/receive");
                } else if (hasRole(operation, PeriodicOrder.Role.RECEIVE)) {
                    pair(passId(), "/receive", "/send");
                } else if (operation != null
                        && !operation.getReceive().getRelayId().isEmpty()) {
                    pair(operation.getReceive().getMoveId(), "/receive", "/send");
                } else {
                    close(Status.PERMISSION_DENIED.withDescription(
                            "node " + nodeId + " has no part in an active move of this volume"));
                }
            }
        }

        private static boolean hasRole(@Nullable VolumeOperation operation, PeriodicOrder.Role role) {
            return operation != null
                    && operation.hasPeriodic()
                    && operation.getPeriodic().getRole() == role;
        }

        private String passId() {
            return first.getOperationId().substring(0, first.getOperationId().lastIndexOf('/'));
        }

        private void pair(String moveId, String role, String peerRole) {
            closeWithdrawn();
            NodeStream former = streams.get(moveId + role);
            if (former != null) {
                former.close(Status.ABORTED.withDescription("the node connected again"));
            }
            key = moveId + role;
            streams.put(key, this);
            NodeStream other = streams.get(moveId + peerRole);
            if (other == null) {
                var _ = executor.schedule(this::onPeerTimeout, PEER_TIMEOUT_SECONDS, TimeUnit.SECONDS);
            } else {
                peer = other;
                other.peer = this;
                onReady();
                other.onReady();
            }
        }

        private void onPeerTimeout() {
            synchronized (VolumeRelay.this) {
                if (peer == null) {
                    close(Status.DEADLINE_EXCEEDED.withDescription(
                            "the other node did not connect to this manager within " + PEER_TIMEOUT_SECONDS + " s"));
                }
            }
        }

        /** Requests the peer's next frames if this node can take them. */
        void onReady() {
            synchronized (VolumeRelay.this) {
                if (!closed && peer != null && peer.held > 0 && out.isReady()) {
                    int frames = peer.held;
                    peer.held = 0;
                    peer.out.request(frames);
                }
            }
        }

        void close(Status status) {
            synchronized (VolumeRelay.this) {
                if (closed) {
                    return;
                }
                closed = true;
                streams.remove(key, this);
                if (!out.isCancelled()) {
                    out.onError(status.asRuntimeException());
                }
                if (peer != null) {
                    peer.close(status);
                }
            }
        }

        @Override
        public void onError(Throwable failure) {
            onCompleted();
        }

        @Override
        public void onCompleted() {
            close(Status.UNAVAILABLE.withDescription("the other node disconnected"));
        }
    }
}
