package io.skep.manager.relay;

import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import io.skep.wire.ImageTurn;
import io.skep.wire.ImageTurnsGrpc;
import io.skep.wire.TakeTurnRequest;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Queue;
import java.util.Set;

/**
 * Serializes external pulls of the same blob across nodes, so that later nodes can fetch it from the first.
 *
 * <p>The leader keeps the queues for the whole cluster in memory only, so a blob may be pulled twice after a leader
 * change. It remembers the first {@value #NODES_MAX} nodes that pulled each of the last {@value #REMEMBERED_MAX} blobs.
 */
public final class PullCoordinator extends ImageTurnsGrpc.ImageTurnsImplBase {
    private static final int REMEMBERED_MAX = 4096;
    private static final int NODES_MAX = 8;

    private final Map<String, Queue<Waiter>> waiting = new HashMap<>();
    private final Map<String, Set<String>> before = new LinkedHashMap<>(16, 0.75f, true) {
        @Override
        protected boolean removeEldestEntry(Map.Entry<String, Set<String>> eldest) {
            return size() > REMEMBERED_MAX;
        }
    };

    /** A node in the queue for one blob. The head of the queue holds the pull lock. */
    private record Waiter(String digest, String nodeId, ServerCallStreamObserver<ImageTurn> out) {}

    @Override
    public void take(TakeTurnRequest request, StreamObserver<ImageTurn> response) {
        Waiter one =
                new Waiter(request.getDigest(), request.getNodeId(), (ServerCallStreamObserver<ImageTurn>) response);
        one.out().setOnCancelHandler(() -> release(one));
        synchronized (this) {
            Queue<Waiter> queue = waiting.computeIfAbsent(one.digest(), digest -> new ArrayDeque<>());
            queue.add(one);
            if (queue.size() == 1) {
                grant(one);
            }
        }
    }

    private void grant(Waiter one) {
        Set<String> others = before.computeIfAbsent(one.digest(), digest -> new LinkedHashSet<>());
        if (!one.out().isCancelled()) {
            one.out().onNext(ImageTurn.newBuilder().addAllBefore(others).build());
        }
        if (others.size() < NODES_MAX) {
            others.add(one.nodeId());
        }
    }

    private synchronized void release(Waiter one) {
        Queue<Waiter> queue = waiting.get(one.digest());
        if (queue == null) {
            return;
        }
        boolean had = one.equals(queue.peek());
        queue.remove(one);
        Waiter next = queue.peek();
        if (next == null) {
            waiting.remove(one.digest());
        } else if (had) {
            grant(next);
        }
    }
}
