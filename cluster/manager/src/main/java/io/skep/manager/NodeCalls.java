package io.skep.manager;

import io.grpc.Status;
import io.grpc.stub.ServerCallStreamObserver;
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
 * <p>The node is notified of a call and must accept it within {@value #PATIENCE_SECONDS} s. Messages are then relayed
 * one at a time in each direction: the next is requested only when the receiver is ready, so nothing is buffered. At
 * most {@value #CALLS_MAX} calls are served at a time.
 */
final class NodeCalls {
    private static final int CALLS_MAX = 1000;
    private static final int PATIENCE_SECONDS = 10;

    private final ManagerPorts ports;
    private final ConcurrentHashMap<String, Listener> listeners = new ConcurrentHashMap<>();
    private final ConcurrentHashMap<String, Joint> joints = new ConcurrentHashMap<>();

    NodeCalls(ManagerPorts ports) {
        this.ports = ports;
    }

    /** The stream that notifies one node of pending calls. */
    record Listener(String nodeId, ServerCallStreamObserver<WaitingCall> out) {
        private void tell(WaitingCall call) {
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

    void gone(Listener listener) {
        listeners.remove(listener.nodeId(), listener);
    }

    /**
     * Notifies a node of a call.
     *
     * @param caller the caller's stream, from which no further messages have been requested
     * @return null if the call was rejected
     */
    @Nullable
    Joint call(NodeRequest first, ServerCallStreamObserver<NodeAnswer> caller) {
        Listener listener = listeners.get(first.getNodeId());
        if (listener == null) {
            caller.onError(Status.NOT_FOUND
                    .withDescription("node " + first.getNodeId() + " is not connected to this manager")
                    .asRuntimeException());
            return null;
        }
        if (joints.size() >= CALLS_MAX) {
            caller.onError(Status.RESOURCE_EXHAUSTED
                    .withDescription(
                            "too many concurrent calls to nodes: the limit is " + CALLS_MAX + "; try again later")
                    .asRuntimeException());
            return null;
        }
        Joint joint = new Joint(ports.ids().nextId(), first, caller);
        joints.put(joint.id, joint);
        listener.tell(WaitingCall.newBuilder().setId(joint.id).build());
        try {
            var _ = ports.executor().schedule(joint::giveUp, PATIENCE_SECONDS, TimeUnit.SECONDS);
        } catch (RejectedExecutionException e) {
            joint.nodeLost("this manager is stopping");
        }
        return joint;
    }

    /** Returns the call that a node fetches, or null when there is none for it. */
    @Nullable
    Joint find(String callId, String nodeId) {
        Joint joint = joints.get(callId);
        return joint != null && joint.first.getNodeId().equals(nodeId) ? joint : null;
    }

    /** Both sides of one relayed call. */
    final class Joint {
        private final String id;
        private final NodeRequest first;
        private final ServerCallStreamObserver<NodeAnswer> caller;
        private @Nullable ServerCallStreamObserver<NodeRequest> node;
        /** Whether a side's last message was relayed, but its next one has not been requested. */
        private boolean callerHeld;

        private boolean nodeHeld;
        private boolean over;

        private Joint(String id, NodeRequest first, ServerCallStreamObserver<NodeAnswer> caller) {
            this.id = id;
            this.first = first;
            this.caller = caller;
        }

        /** Accepts the call for the node; returns false if it was already accepted or has ended. */
        synchronized boolean fetched(ServerCallStreamObserver<NodeRequest> by) {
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

        private synchronized void giveUp() {
            if (node == null) {
                nodeLost("the node did not accept the call within " + PATIENCE_SECONDS + " s");
            }
        }

        synchronized void fromCaller(NodeRequest message) {
            if (!over && node != null) {
                node.onNext(message);
                callerHeld = true;
                nodeTakesMore();
            }
        }

        synchronized void fromNode(NodeAnswer message) {
            if (!over) {
                caller.onNext(message);
                nodeHeld = true;
                callerTakesMore();
            }
        }

        synchronized void nodeTakesMore() {
            if (!over && callerHeld && node != null && node.isReady()) {
                callerHeld = false;
                caller.request(1);
            }
        }

        synchronized void callerTakesMore() {
            if (!over && nodeHeld && node != null && caller.isReady()) {
                nodeHeld = false;
                node.request(1);
            }
        }

        /** The node has completed its response. */
        synchronized void nodeDone() {
            if (end() && node != null) {
                caller.onCompleted();
                node.onCompleted();
            }
        }

        synchronized void nodeLost(String why) {
            if (end()) {
                caller.onError(Status.UNAVAILABLE.withDescription(why).asRuntimeException());
            }
        }

        synchronized void callerLost() {
            if (end() && node != null && !node.isCancelled()) {
                node.onError(Status.CANCELLED
                        .withDescription("the caller disconnected")
                        .asRuntimeException());
            }
        }

        private boolean end() {
            joints.remove(id);
            boolean first = !over;
            over = true;
            return first;
        }
    }
}
