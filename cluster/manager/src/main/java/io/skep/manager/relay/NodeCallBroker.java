package io.skep.manager.relay;

import io.grpc.Status;
import io.grpc.stub.ServerCallStreamObserver;
import io.skep.manager.rpc.ManagerEnvironment;
import io.skep.wire.NodeAnswer;
import io.skep.wire.NodeRequest;
import io.skep.wire.WaitingCall;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Connects calling managers with the nodes that listen for calls on this manager.
 *
 * <p>The node is notified of a call and must accept it within {@value #ACCEPT_TIMEOUT_SECONDS} s. Messages are then
 * relayed one at a time in each direction: the next is requested only when the receiver is ready, so nothing is
 * buffered. At most {@value #CALLS_MAX} calls are served at a time.
 */
public final class NodeCallBroker {
    private static final int CALLS_MAX = 1000;
    private static final int ACCEPT_TIMEOUT_SECONDS = 10;

    private final ManagerEnvironment ports;
    private final ConcurrentHashMap<String, Listener> listeners = new ConcurrentHashMap<>();
    private final ConcurrentHashMap<String, RelayedCall> activeCalls = new ConcurrentHashMap<>();

    public NodeCallBroker(ManagerEnvironment ports) {
        this.ports = ports;
    }

    /** The stream that notifies one node of pending calls. */
    record Listener(String nodeId, ServerCallStreamObserver<WaitingCall> out) {
        private void send(WaitingCall call) {
            synchronized (out) {
                if (!out.isCancelled()) {
                    out.onNext(call);
                }
            }
        }
    }

    void listen(Listener listener) {
        listeners.put(listener.nodeId(), listener);
    }

    void removeListener(Listener listener) {
        listeners.remove(listener.nodeId(), listener);
    }

    /**
     * Notifies a node of a call.
     *
     * @param caller the caller's stream, from which no further messages have been requested
     * @return null if the call was rejected
     */
    @Nullable
    RelayedCall call(NodeRequest first, ServerCallStreamObserver<NodeAnswer> caller) {
        Listener listener = listeners.get(first.getNodeId());
        if (listener == null) {
            caller.onError(Status.NOT_FOUND
                    .withDescription("node " + first.getNodeId() + " is not connected to this manager")
                    .asRuntimeException());
            return null;
        }
        if (activeCalls.size() >= CALLS_MAX) {
            caller.onError(Status.RESOURCE_EXHAUSTED
                    .withDescription(
                            "too many concurrent calls to nodes: the limit is " + CALLS_MAX + "; try again later")
                    .asRuntimeException());
            return null;
        }
        RelayedCall joint = new RelayedCall(ports.ids().nextId(), first, caller);
        activeCalls.put(joint.id, joint);
        listener.send(WaitingCall.newBuilder().setId(joint.id).build());
        try {
            var _ = ports.executor().schedule(joint::onAcceptTimeout, ACCEPT_TIMEOUT_SECONDS, TimeUnit.SECONDS);
        } catch (RejectedExecutionException e) {
            joint.onNodeLost("this manager is stopping");
        }
        return joint;
    }

    /** Returns the call with this ID if it is addressed to the node; otherwise null. */
    @Nullable
    RelayedCall find(String callId, String nodeId) {
        RelayedCall joint = activeCalls.get(callId);
        return joint != null && joint.first.getNodeId().equals(nodeId) ? joint : null;
    }

    /** Both sides of one relayed call. */
    final class RelayedCall {
        private final String id;
        private final NodeRequest first;
        private final ServerCallStreamObserver<NodeAnswer> caller;
        private @Nullable ServerCallStreamObserver<NodeRequest> node;
        /** Whether a side's last message was relayed, but its next one has not been requested. */
        private boolean callerHeld;

        private boolean nodeHeld;
        private boolean over;

        private RelayedCall(String id, NodeRequest first, ServerCallStreamObserver<NodeAnswer> caller) {
            this.id = id;
            this.first = first;
            this.caller = caller;
        }

        /** Accepts the call for the node; returns false if it was already accepted or has ended. */
        synchronized boolean accept(ServerCallStreamObserver<NodeRequest> by) {
            if (over || node != null) {
                return false;
            }
            node = by;
            by.onNext(first);
            by.request(1);
            caller.onNext(NodeAnswer.getDefaultInstance());
            caller.request(1);
            return true;
        }

        private synchronized void onAcceptTimeout() {
            if (node == null) {
                onNodeLost("the node did not accept the call within " + ACCEPT_TIMEOUT_SECONDS + " s");
            }
        }

        synchronized void fromCaller(NodeRequest message) {
            if (!over && node != null) {
                node.onNext(message);
                callerHeld = true;
                onNodeReady();
            }
        }

        synchronized void fromNode(NodeAnswer message) {
            if (!over) {
                caller.onNext(message);
                nodeHeld = true;
                onCallerReady();
            }
        }

        synchronized void onNodeReady() {
            if (!over && callerHeld && node != null && node.isReady()) {
                callerHeld = false;
                caller.request(1);
            }
        }

        synchronized void onCallerReady() {
            if (!over && nodeHeld && node != null && caller.isReady()) {
                nodeHeld = false;
                node.request(1);
            }
        }

        /** The node has completed its response. */
        synchronized void onNodeCompleted() {
            if (end() && node != null) {
                caller.onCompleted();
                node.onCompleted();
            }
        }

        synchronized void onNodeLost(String why) {
            if (end()) {
                caller.onError(Status.UNAVAILABLE.withDescription(why).asRuntimeException());
            }
        }

        synchronized void onCallerLost() {
            if (end() && node != null && !node.isCancelled()) {
                node.onError(Status.CANCELLED
                        .withDescription("the caller disconnected")
                        .asRuntimeException());
            }
        }

        private boolean end() {
            activeCalls.remove(id);
            boolean first = !over;
            over = true;
            return first;
        }
    }
}
