package io.skep.load;

import io.grpc.ManagedChannel;
import io.grpc.Status;
import io.skep.certs.CredentialException;
import io.skep.certs.swarm.CertificateRequest;
import io.skep.certs.swarm.JoinToken;
import io.skep.certs.swarm.NodeCredentials;
import io.skep.certs.swarm.TrustRoot;
import io.skep.wire.CAGrpc;
import io.skep.wire.GetRootCACertificateRequest;
import io.skep.wire.IssuanceStatus;
import io.skep.wire.IssueNodeCertificateRequest;
import io.skep.wire.NodeCAGrpc;
import io.skep.wire.NodeCertificateStatusRequest;
import io.skep.wire.NodeCertificateStatusResponse;
import java.net.InetSocketAddress;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;

/**
 * Obtains one agent's certificate with the same calls as Docker Engine: fetch the root CA over an unverified
 * connection, send the CSR and join token over a second connection, then poll for the signed certificate.
 */
final class AgentJoin {
    private static final int TRIES_MAX = 20;
    private static final long TRY_DELAY_MILLIS = 2000;
    private static final long CALL_TIMEOUT_MILLIS = 5000;

    /** Long, because a Docker manager creates another node for each retry of this call. */
    private static final long ISSUE_TIMEOUT_MILLIS = 60_000;

    private static final long POLL_DELAY_FIRST_MILLIS = 200;
    private static final long POLL_DELAY_MAX_MILLIS = 30_000;

    private final AgentChannels links;
    private final InetSocketAddress manager;
    private final JoinToken token;
    private final CertificateRequest request;
    private final RandomGenerator random;
    private final CompletableFuture<NodeCredentials> joined = new CompletableFuture<>();
    private int tries;
    private long pollDelayMillis = POLL_DELAY_FIRST_MILLIS;

    private AgentJoin(
            AgentChannels links,
            InetSocketAddress manager,
            JoinToken token,
            CertificateRequest request,
            RandomGenerator random) {
        this.links = links;
        this.manager = manager;
        this.token = token;
        this.request = request;
        this.random = random;
    }

    /**
     * Starts the join. Call it on the agents' event loop, where the future also completes. Fails with
     * {@link LoadException}.
     */
    static CompletableFuture<NodeCredentials> start(
            AgentChannels links,
            InetSocketAddress manager,
            JoinToken token,
            CertificateRequest request,
            RandomGenerator random) {
        AgentJoin joining = new AgentJoin(links, manager, token, request, random);
        joining.fetchRoot();
        return joining.joined;
    }

    private void fetchRoot() {
        ManagedChannel channel = links.unverified(manager);
        CAGrpc.newStub(channel)
                .withDeadlineAfter(CALL_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS)
                .getRootCACertificate(
                        GetRootCACertificateRequest.getDefaultInstance(),
                        EventLoopObserver.once(
                                links.loop(),
                                response -> {
                                    channel.shutdown();
                                    try {
                                        TrustRoot root = TrustRoot.parse(response.getCertificate());
                                        if (!token.matches(root)) {
                                            fail("the join token does not match the root CA of the manager at "
                                                    + manager);
                                            return;
                                        }
                                        tries = 0;
                                        requestCertificate(root);
                                    } catch (CredentialException e) {
                                        fail("failed to read the root CA certificate of the manager at " + manager
                                                + ": " + e.getMessage());
                                    }
                                },
                                status -> retry(channel, status, this::fetchRoot)));
    }

    private void requestCertificate(TrustRoot root) {
        ManagedChannel channel = links.anonymous(manager, root);
        NodeCAGrpc.newStub(channel)
                .withDeadlineAfter(ISSUE_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS)
                .issueNodeCertificate(
                        IssueNodeCertificateRequest.newBuilder()
                                .setCsr(request.pem())
                                .setToken(token.text())
                                .build(),
                        EventLoopObserver.once(
                                links.loop(),
                                response -> poll(channel, root, response.getNodeId()),
                                status -> retry(channel, status, () -> requestCertificate(root))));
    }

    private void poll(ManagedChannel channel, TrustRoot root, String nodeId) {
        NodeCAGrpc.newStub(channel)
                .withDeadlineAfter(CALL_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS)
                .nodeCertificateStatus(
                        NodeCertificateStatusRequest.newBuilder()
                                .setNodeId(nodeId)
                                .build(),
                        EventLoopObserver.once(
                                links.loop(),
                                response -> {
                                    if (certified(response)) {
                                        channel.shutdown();
                                        accept(root, response);
                                    } else {
                                        pollLater(channel, root, nodeId);
                                    }
                                },
                                status -> {
                                    if (status.getCode() == Status.Code.DEADLINE_EXCEEDED) {
                                        pollLater(channel, root, nodeId);
                                    } else {
                                        retry(
                                                channel,
                                                status,
                                                () -> poll(links.anonymous(manager, root), root, nodeId));
                                    }
                                }));
    }

    private boolean certified(NodeCertificateStatusResponse response) {
        IssuanceStatus.State state = response.getStatus().getState();
        return (state == IssuanceStatus.State.ISSUED || state == IssuanceStatus.State.ROTATE)
                && response.getCertificate().getCsr().equals(request.pem());
    }

    private void pollLater(ManagedChannel channel, TrustRoot root, String nodeId) {
        later(random.nextLong(pollDelayMillis), () -> poll(channel, root, nodeId));
        pollDelayMillis = Math.min(2 * pollDelayMillis, POLL_DELAY_MAX_MILLIS);
    }

    private void accept(TrustRoot root, NodeCertificateStatusResponse response) {
        try {
            joined.complete(NodeCredentials.accept(
                    root,
                    response.getCertificate().getCertificate(),
                    request,
                    links.clock().instant()));
        } catch (CredentialException e) {
            fail("the manager at " + manager + " issued an invalid certificate: " + e.getMessage());
        }
    }

    private void retry(ManagedChannel channel, Status status, Runnable again) {
        channel.shutdownNow();
        boolean mayPass = switch (status.getCode()) {
            case UNAVAILABLE, DEADLINE_EXCEEDED, ABORTED, RESOURCE_EXHAUSTED, UNKNOWN -> true;
            default -> false;
        };
        if (!mayPass || ++tries == TRIES_MAX) {
            fail("failed to join an agent through the manager at " + manager + ": " + status.getCode()
                    + (status.getDescription() == null ? "" : ", " + status.getDescription())
                    + (status.getCause() == null ? "" : " (" + status.getCause().getMessage() + ")"));
            return;
        }
        later(TRY_DELAY_MILLIS, again);
    }

    private void later(long delayMillis, Runnable step) {
        var _ = links.loop().schedule(step, delayMillis, TimeUnit.MILLISECONDS);
    }

    private void fail(String reason) {
        joined.completeExceptionally(new LoadException(reason));
    }
}
