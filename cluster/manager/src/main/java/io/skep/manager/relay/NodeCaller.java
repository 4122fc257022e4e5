package io.skep.manager.relay;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.ForwardingClientCallListener.SimpleForwardingClientCallListener;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.stub.BlockingClientCall;
import io.skep.control.model.CommandException;
import io.skep.manager.rpc.NodeWatch;
import io.skep.manager.rpc.PeerChannels;
import io.skep.store.Consensus.Member;
import io.skep.wire.Node;
import io.skep.wire.NodeAnswer;
import io.skep.wire.NodeCallRelayGrpc;
import io.skep.wire.NodeRequest;
import io.skep.wire.NodeStatus;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/** Calls a node on behalf of this manager's clients, through the manager that holds the node's session. */
public final class NodeCaller {
    /** Longer than the ten seconds in which a node must accept a call. */
    private static final int ACCEPT_TIMEOUT_SECONDS = 12;

    private final PeerChannels peers;
    private final NodeWatch nodes;
    private final String selfId;
    private final String ownAddress;

    /**
     * Creates a caller.
     *
     * @param ownAddress the address at which this manager connects to itself; may differ from its advertise address
     */
    public NodeCaller(PeerChannels peers, NodeWatch nodes, String selfId, String ownAddress) {
        this.peers = peers;
        this.nodes = nodes;
        this.selfId = selfId;
        this.ownAddress = ownAddress;
    }

    /** Returns the channel to a manager, which may be this one. */
    Channel to(String nodeId, String address) {
        return peers.to(nodeId, nodeId.equals(selfId) ? ownAddress : address);
    }

    Channel self() {
        return peers.to(selfId, ownAddress);
    }

    /** Tries each manager, starting with this one. Managers without the node's session reject immediately. */
    public BlockingClientCall<NodeRequest, NodeAnswer> call(NodeRequest first, List<Member> members)
            throws InterruptedException {
        List<Channel> managers = new ArrayList<>();
        managers.add(self());
        // An unreachable manager takes seconds to fail, so it comes last.
        for (Member member : members.stream()
                .sorted(Comparator.comparing(each -> !each.reachable()))
                .toList()) {
            if (!member.nodeId().equals(selfId)) {
                managers.add(peers.to(member.nodeId(), member.address()));
            }
        }
        Status refusal =
                Status.NOT_FOUND.withDescription("node " + first.getNodeId() + " is not connected to any manager");
        for (Channel manager : managers) {
            BlockingClientCall<NodeRequest, NodeAnswer> call = NodeCallRelayGrpc.newBlockingV2Stub(manager)
                    .withInterceptors(new CancelOnNodeDown(first.getNodeId()))
                    .call();
            try {
                call.write(first);
                if (call.read(ACCEPT_TIMEOUT_SECONDS, TimeUnit.SECONDS) != null) {
                    return call;
                }
            } catch (StatusException e) {
                if (isFromSessionManager(e.getStatus())) {
                    refusal = e.getStatus();
                }
            } catch (TimeoutException e) {
                refusal = Status.UNAVAILABLE.withDescription("timed out waiting for a manager");
            } catch (InterruptedException e) {
                call.cancel("the caller was interrupted", null);
                throw e;
            }
            call.cancel("node not reachable through this manager", null);
        }
        throw new CommandException(
                switch (refusal.getCode()) {
                    case NOT_FOUND -> CommandException.Code.NOT_FOUND;
                    case RESOURCE_EXHAUSTED -> CommandException.Code.RESOURCE_EXHAUSTED;
                    default -> CommandException.Code.UNAVAILABLE;
                },
                String.valueOf(refusal.getDescription()));
    }

    /** Returns whether an error may be from the node's manager, not from one that lacks the session or the RPC. */
    private static boolean isFromSessionManager(Status status) {
        return switch (status.getCode()) {
            case NOT_FOUND, UNIMPLEMENTED -> false;
            default -> true;
        };
    }

    /**
     * Cancels an accepted call when its node is marked as down or removed. That happens long before the connection to a
     * powered-off host times out, and also works if the relaying manager is lost too.
     */
    private final class CancelOnNodeDown implements ClientInterceptor {
        private final String nodeId;

        CancelOnNodeDown(String nodeId) {
            this.nodeId = nodeId;
        }

        @Override
        public <S, R> ClientCall<S, R> interceptCall(
                MethodDescriptor<S, R> method, CallOptions options, Channel manager) {
            return new SimpleForwardingClientCall<>(manager.newCall(method, options)) {
                private final NodeWatch.Waiter loss = nodes.waiter(nodeId, node -> {
                    String why = downReason(node);
                    if (why != null) {
                        cancel(why, null);
                    }
                    return why != null;
                });

                @Override
                public void cancel(@Nullable String message, @Nullable Throwable cause) {
                    // A blocking call delivers onClose only while its caller reads or writes.
                    loss.close();
                    super.cancel(message, cause);
                }

                @Override
                public void start(Listener<R> listener, Metadata headers) {
                    super.start(
                            new SimpleForwardingClientCallListener<>(listener) {
                                private boolean fetched;

                                @Override
                                public void onMessage(R message) {
                                    if (!fetched) {
                                        fetched = true;
                                        loss.start();
                                    }
                                    super.onMessage(message);
                                }

                                @Override
                                public void onClose(Status status, Metadata trailers) {
                                    loss.close();
                                    super.onClose(status, trailers);
                                }
                            },
                            headers);
                }
            };
        }
    }

    private static @Nullable String downReason(@Nullable Node node) {
        if (node == null) {
            return "the node was removed from the cluster";
        }
        NodeStatus status = node.getStatus();
        if (status.getState() != NodeStatus.State.DOWN) {
            return null;
        }
        return status.getMessage().isEmpty() ? "the node is down" : "the node is down (" + status.getMessage() + ")";
    }
}
