package io.skep.agent.ca;

import com.google.protobuf.ByteString;
import io.grpc.Channel;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.skep.certs.swarm.CertificateRequest;
import io.skep.wire.CAGrpc;
import io.skep.wire.GetRootCACertificateRequest;
import io.skep.wire.GetUnlockKeyRequest;
import io.skep.wire.GetUnlockKeyResponse;
import io.skep.wire.IssuanceStatus;
import io.skep.wire.IssueNodeCertificateRequest;
import io.skep.wire.NodeCAGrpc;
import io.skep.wire.NodeCertificateStatusRequest;
import io.skep.wire.NodeCertificateStatusResponse;
import io.skep.wire.NodeSpec;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;

/** Blocking client for the CA services of one manager. Every RPC has a deadline. */
public final class CaClient {
    private static final Duration CALL_TIMEOUT = Duration.ofSeconds(5);
    private static final long POLL_DELAY_FIRST_MILLIS = 200;
    private static final long POLL_DELAY_MAX_MILLIS = 30_000;

    private final Channel channel;
    private final RandomGenerator random;

    CaClient(Channel channel, RandomGenerator random) {
        this.channel = channel;
        this.random = random;
    }

    /** Returns the manager's root CA certificate, which is not verified yet. */
    ByteString rootCertificate() {
        return CAGrpc.newBlockingStub(channel)
                .withDeadlineAfter(CALL_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
                .getRootCACertificate(GetRootCACertificateRequest.getDefaultInstance())
                .getCertificate();
    }

    /** Returns the manager unlock key, which is empty without autolock. */
    GetUnlockKeyResponse unlockKey() {
        try {
            return CAGrpc.newBlockingStub(channel)
                    .withDeadlineAfter(CALL_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
                    .getUnlockKey(GetUnlockKeyRequest.getDefaultInstance());
        } catch (StatusRuntimeException e) {
            if (e.getStatus().getCode() == Status.Code.UNIMPLEMENTED) {
                return GetUnlockKeyResponse.getDefaultInstance();
            }
            throw e;
        }
    }

    /**
     * Submits a CSR and waits until the certificate is issued.
     *
     * @param token the join token of a new node; empty for a node that authenticates with its certificate
     * @return the certificate and its intermediates
     * @throws StatusRuntimeException if the manager rejects the request or is unreachable
     */
    ByteString issueCertificate(CertificateRequest request, String token, NodeSpec.Availability availability)
            throws InterruptedException {
        String nodeId = NodeCAGrpc.newBlockingStub(channel)
                .withDeadlineAfter(CALL_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
                .issueNodeCertificate(IssueNodeCertificateRequest.newBuilder()
                        .setCsr(request.pem())
                        .setToken(token)
                        .setAvailability(availability)
                        .build())
                .getNodeId();
        long delayMillis = POLL_DELAY_FIRST_MILLIS;
        while (true) {
            try {
                NodeCertificateStatusResponse response = NodeCAGrpc.newBlockingStub(channel)
                        .withDeadlineAfter(CALL_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
                        .nodeCertificateStatus(NodeCertificateStatusRequest.newBuilder()
                                .setNodeId(nodeId)
                                .build());
                IssuanceStatus.State state = response.getStatus().getState();
                boolean certified = state == IssuanceStatus.State.ISSUED || state == IssuanceStatus.State.ROTATE;
                if (certified && response.getCertificate().getCsr().equals(request.pem())) {
                    return response.getCertificate().getCertificate();
                }
            } catch (StatusRuntimeException e) {
                if (e.getStatus().getCode() != Status.Code.DEADLINE_EXCEEDED) {
                    throw e;
                }
            }
            Thread.sleep(Duration.ofMillis(random.nextLong(delayMillis)));
            delayMillis = Math.min(2 * delayMillis, POLL_DELAY_MAX_MILLIS);
        }
    }
}
