package io.skep.manager.dispatcher;

import io.grpc.Deadline;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import io.skep.common.NodeCondition;
import io.skep.control.model.Nodes;
import io.skep.manager.leader.CommandRouter;
import io.skep.manager.rpc.AsyncResponses;
import io.skep.manager.rpc.ConnectionLiveness;
import io.skep.manager.rpc.ManagerEnvironment;
import io.skep.manager.rpc.RpcCaller;
import io.skep.store.Consensus.Member;
import io.skep.wire.Node;
import io.skep.wire.ProbeSessionRequest;
import io.skep.wire.ProbeSessionResponse;
import io.skep.wire.SessionsGrpc;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;

/**
 * Rejects a second host that uses the certificate of a connected node, for example after an SD card was cloned.
 *
 * <p>When a node registers from a new address, all managers are queried about its old session. If the node resumes that
 * session, it is the same process. If the old connection is closed or unresponsive, the node has moved. If the old
 * connection is alive, there are two hosts. This needs no support from the node, so it also works for Docker Engines.
 *
 * <p>Thread-safe. Retains one rejected address per node, for {@link #RETENTION} after its last attempt.
 */
public final class DuplicateNodeDetector extends SessionsGrpc.SessionsImplBase {
    private static final ProbeSessionResponse ABSENT = ProbeSessionResponse.getDefaultInstance();
    private static final Duration POLL_PERIOD = Duration.ofMillis(250);
    private static final Duration POLL_TIMEOUT = Duration.ofSeconds(2);
    private static final Duration CALL_TIMEOUT = Duration.ofSeconds(3);

    /**
     * A live connection is probed every second. Beyond this, {@link ConnectionLiveness#idleNanos} may understate the
     * silence.
     */
    private static final Duration ANSWERED_WITHIN = Duration.ofMillis(1150);

    /** How long the original host may take to restart or reconnect before a second one may replace it. */
    private static final Duration HOLD = Duration.ofSeconds(10);

    private static final Duration RETENTION = Duration.ofSeconds(30);

    /**
     * A rejected duplicate host.
     *
     * @param absentNanos when the original host was first found absent; valid only if {@code absent}
     */
    private record Rejection(String address, String message, long attemptNanos, boolean absent, long absentNanos) {}

    private final ManagerEnvironment ports;
    private final Dispatcher dispatcher;
    private final CommandRouter router;
    private final long startNanos;
    private final Map<String, Rejection> rejections = new LinkedHashMap<>();

    public DuplicateNodeDetector(ManagerEnvironment ports, Dispatcher dispatcher, CommandRouter router) {
        this.router = router;
        this.ports = ports;
        this.dispatcher = dispatcher;
        this.startNanos = ports.ticker().nanoTime();
    }

    /** Completes if the caller may register; fails with ALREADY_EXISTS if it is a second host. */
    CompletableFuture<Void> admit(RpcCaller caller, String sessionId) {
        Node node = ports.store().state().nodes().get(caller.nodeId());
        if (node == null
                || node.getStatus().getAddr().isEmpty()
                || node.getStatus().getAddr().equals(caller.address())) {
            return CompletableFuture.completedFuture(null);
        }
        ProbeSessionRequest request = ProbeSessionRequest.newBuilder()
                .setNodeId(caller.nodeId())
                .setSessionId(sessionId)
                .build();
        CompletableFuture<ProbeSessionResponse> found = Nodes.isDown(node)
                ? CompletableFuture.completedFuture(ABSENT)
                // Without a leader the managers' addresses may be outdated, and calling one replaces Raft's connection.
                : router.read().thenCompose(state -> probeAll(request));
        return found.thenAccept(answer -> {
            if (!answer.getResumed()) {
                decide(caller, node, answer.getLiveAddress(), sessionId.isEmpty());
            }
        });
    }

    private void decide(RpcCaller caller, Node node, String liveAddress, boolean newProcess) {
        boolean alone = ports.consensus().members().size() == 1;
        long now = ports.ticker().nanoTime();
        synchronized (this) {
            expireRejections();
            Rejection before = rejections.get(node.getId());
            Rejection next = null;
            if (!liveAddress.isEmpty() && !liveAddress.equals(caller.address())) {
                next = new Rejection(caller.address(), message(node, liveAddress, caller.address()), now, false, 0);
            } else if (before != null && before.address().equals(caller.address())) {
                long since = before.absent() ? before.absentNanos() : now;
                rejections.remove(node.getId());
                if (now - since < HOLD.toNanos()) {
                    next = new Rejection(before.address(), before.message(), now, true, since);
                }
            }
            if (next != null) {
                rejections.put(node.getId(), next);
                throw Status.ALREADY_EXISTS.withDescription(next.message()).asRuntimeException();
            }
        }
        // A single manager starts without sessions, and a clone may connect before the original host does.
        if (alone
                && newProcess
                && now - startNanos < HOLD.toNanos()
                && !Nodes.isDown(node)
                && !node.getId().equals(ports.consensus().selfId())) {
            throw Status.UNAVAILABLE
                    .withDescription("the manager has just started and is briefly waiting for node " + node.getId()
                            + " to reconnect from its previous address "
                            + node.getStatus().getAddr())
                    .asRuntimeException();
        }
    }

    private static String message(Node node, String first, String second) {
        return "duplicate node identity: the host at " + second + " is rejected because node " + node.getId() + " ("
                + node.getDescription().getHostname() + ") is already connected from " + first
                + "; its swarm directory was probably copied";
    }

    /** Returns a condition for each host that this manager recently rejected. */
    public synchronized List<NodeCondition> conditions() {
        expireRejections();
        List<NodeCondition> conditions = new ArrayList<>();
        rejections.forEach((nodeId, rejection) -> conditions.add(new NodeCondition(
                NodeCondition.Type.DUPLICATE_IDENTITY,
                nodeId,
                rejection.message(),
                "on the cloned host, leave the swarm and join again as a new node:\ndocker swarm leave --force")));
        return conditions;
    }

    private void expireRejections() {
        long now = ports.ticker().nanoTime();
        rejections.values().removeIf(rejection -> now - rejection.attemptNanos() > RETENTION.toNanos());
    }

    /** Completes with the first response that reports a session, or when all managers have responded. */
    private CompletableFuture<ProbeSessionResponse> probeAll(ProbeSessionRequest request) {
        List<CompletableFuture<ProbeSessionResponse>> answers = new ArrayList<>();
        answers.add(probeLocal(request));
        for (Member member : ports.consensus().members()) {
            if (!member.nodeId().equals(ports.consensus().selfId()) && member.reachable()) {
                answers.add(probeRemote(member, request));
            }
        }
        CompletableFuture<ProbeSessionResponse> first = new CompletableFuture<>();
        CompletableFuture<?>[] handled = answers.stream()
                .map(answer -> answer.thenAccept(response -> {
                    if (!response.equals(ABSENT)) {
                        first.complete(response);
                    }
                }))
                .toArray(CompletableFuture<?>[]::new);
        var _ = CompletableFuture.allOf(handled).thenRun(() -> first.complete(ABSENT));
        return first;
    }

    private CompletableFuture<ProbeSessionResponse> probeRemote(Member member, ProbeSessionRequest request) {
        CompletableFuture<ProbeSessionResponse> answer = new CompletableFuture<>();
        SessionsGrpc.newStub(ports.peers().to(member.nodeId(), member.address()))
                .withDeadline(Deadline.after(CALL_TIMEOUT.toNanos(), TimeUnit.NANOSECONDS, ports.ticker()))
                .probe(request, new StreamObserver<>() {
                    @Override
                    public void onNext(ProbeSessionResponse response) {
                        answer.complete(response);
                    }

                    @Override
                    public void onError(Throwable failure) {
                        answer.complete(ABSENT);
                    }

                    @Override
                    public void onCompleted() {
                        answer.complete(ABSENT);
                    }
                });
        return answer;
    }

    @Override
    public void probe(ProbeSessionRequest request, StreamObserver<ProbeSessionResponse> response) {
        AsyncResponses.send(probeLocal(request), response, answer -> answer);
    }

    private CompletableFuture<ProbeSessionResponse> probeLocal(ProbeSessionRequest request) {
        NodeSession session = dispatcher.session(request.getNodeId());
        if (session == null) {
            return CompletableFuture.completedFuture(ABSENT);
        }
        if (session.id().equals(request.getSessionId())) {
            return CompletableFuture.completedFuture(
                    ProbeSessionResponse.newBuilder().setResumed(true).build());
        }
        CompletableFuture<ProbeSessionResponse> answer = new CompletableFuture<>();
        pollLiveness(session, ports.ticker().nanoTime(), answer);
        return answer;
    }

    private void pollLiveness(NodeSession session, long sinceNanos, CompletableFuture<ProbeSessionResponse> answer) {
        ConnectionLiveness link = session.liveness();
        long waited = ports.ticker().nanoTime() - sinceNanos;
        boolean own = session.nodeId().equals(ports.consensus().selfId());
        if (!session.isConnected() || (link == null ? !own : !link.isOpen()) || waited > POLL_TIMEOUT.toNanos()) {
            answer.complete(ABSENT);
            return;
        }
        // Kernel timestamps are coarse, so only a response well after polling started proves liveness.
        if (link == null
                || link.idleNanos() < Math.min(waited - POLL_PERIOD.toNanos() / 2, ANSWERED_WITHIN.toNanos())) {
            answer.complete(ProbeSessionResponse.newBuilder()
                    .setLiveAddress(session.address())
                    .build());
            return;
        }
        try {
            var _ = ports.executor()
                    .schedule(
                            () -> pollLiveness(session, sinceNanos, answer),
                            POLL_PERIOD.toNanos(),
                            TimeUnit.NANOSECONDS);
        } catch (RejectedExecutionException e) {
            answer.complete(ABSENT);
        }
    }
}
