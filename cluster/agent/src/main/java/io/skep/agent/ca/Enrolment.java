package io.skep.agent.ca;

import com.google.protobuf.ByteString;
import io.grpc.ManagedChannel;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.skep.agent.transport.ManagerChannels;
import io.skep.certs.CredentialException;
import io.skep.certs.Identifiers;
import io.skep.certs.swarm.CertificateRequest;
import io.skep.certs.swarm.JoinToken;
import io.skep.certs.swarm.NodeCredentials;
import io.skep.certs.swarm.NodeIdentity;
import io.skep.certs.swarm.TrustRoot;
import io.skep.certs.swarm.UnlockKey;
import io.skep.certs.tls.TlsIdentity;
import io.skep.certs.tls.TlsMaterial;
import io.skep.wire.ChangeManager;
import io.skep.wire.Command;
import io.skep.wire.ExecuteRequest;
import io.skep.wire.GetUnlockKeyResponse;
import io.skep.wire.LeaderGrpc;
import io.skep.wire.NodeSpec;
import java.math.BigInteger;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Joins a host to a cluster: uses a manager address and a join token to obtain the root CA certificate and a node
 * certificate. Writes nothing to disk.
 *
 * <p>Each step is attempted up to five times, two seconds apart, if the error is transient. A rejected token is not
 * retried.
 */
public final class Enrolment {
    private static final Logger LOG = LoggerFactory.getLogger(Enrolment.class);
    private static final int TRIES_MAX = 5;
    private static final Duration TRY_DELAY = Duration.ofSeconds(2);

    /**
     * The credentials of a new node.
     *
     * @param credentials certificate, private key and the root CA that matches the token
     * @param unlockKey encrypts a manager's keys on disk; null for a worker and without autolock
     * @param unlockKeyVersion version of the cluster's unlock keys
     */
    public record Result(
            NodeCredentials credentials, @Nullable UnlockKey unlockKey, long unlockKeyVersion) {}

    private interface Step<T> {
        T run(ManagedChannel channel) throws CredentialException, InterruptedException;
    }

    private interface ChannelFactory {
        ManagedChannel open() throws SSLException;
    }

    private final ManagerChannels channels;
    private final InstantSource clock;
    private final RandomGenerator random;

    /**
     * Creates a client.
     *
     * @param version the Skep version reported to the manager
     */
    public Enrolment(String version, InstantSource clock, RandomGenerator random) {
        this.channels = new ManagerChannels(version, "", clock);
        this.clock = clock;
        this.random = random;
    }

    /**
     * Requests certificates from one manager. Blocks until they are issued or all attempts have failed.
     *
     * @param address host:port of the manager
     * @throws InterruptedException if the thread is interrupted, which aborts the join
     */
    public Result enrol(String address, String tokenText, NodeSpec.Availability availability)
            throws EnrolmentException, InterruptedException {
        JoinToken token;
        try {
            token = JoinToken.parse(tokenText);
        } catch (CredentialException e) {
            throw new EnrolmentException("invalid join token", e);
        }
        if (token.fips()) {
            throw new EnrolmentException("the cluster requires FIPS mode, which this node does not support", null);
        }
        TrustRoot root = withRetries(address, () -> channels.unverified(address), channel -> {
            ByteString pem = caClient(channel).rootCertificate();
            return TrustRoot.parse(pem);
        });
        if (!token.matches(root)) {
            throw new EnrolmentException(
                    "remote CA does not match fingerprint. Expected: "
                            + String.format(Locale.ROOT, "%064x", new BigInteger(token.digest(), 36)),
                    null);
        }
        // One key for all attempts, so that the manager recognizes a retry.
        CertificateRequest request = CertificateRequest.generate();
        NodeCredentials credentials = withRetries(address, () -> channels.anonymous(address, root), channel -> {
            ByteString chain = caClient(channel).issueCertificate(request, tokenText, availability);
            return NodeCredentials.acceptFromManager(root, chain, request, clock.instant());
        });
        if (!credentials.identity().isManager()) {
            return new Result(credentials, null, 0);
        }
        TlsIdentity identity = TlsIdentity.ofNode(TlsMaterial.of(credentials), clock);
        GetUnlockKeyResponse response = withRetries(
                address,
                () -> channels.authenticated(address, identity, NodeIdentity.CA_NAME),
                channel -> caClient(channel).unlockKey());
        ByteString key = response.getUnlockKey();
        return new Result(
                credentials,
                key.isEmpty() ? null : new UnlockKey(key),
                response.getVersion().getIndex());
    }

    /**
     * Parses a manager address given as host:port; the port defaults to 2377.
     *
     * @throws IllegalArgumentException if the port is invalid
     */
    public static InetSocketAddress parseAddress(String text) {
        return ManagerChannels.parse(text);
    }

    /**
     * Returns whether the manager at an address can form a quorum with Skep managers. Skep managers can; a Docker
     * Engine does not implement the RPC. An unreachable manager is assumed to be compatible.
     *
     * @param identity manager credentials
     */
    public boolean acceptsManagers(String address, NodeCredentials identity) {
        ManagedChannel channel;
        try {
            channel = channels.authenticated(
                    address, TlsIdentity.ofNode(TlsMaterial.of(identity), clock), NodeIdentity.MANAGER_NAME);
        } catch (SSLException e) {
            throw new IllegalStateException("failed to initialize TLS", e);
        }
        try {
            // Every manager that implements this command rejects it without an address, so it has no effect.
            Command question = Command.newBuilder()
                    .setRequestId(Identifiers.next(random))
                    .setChangeManager(ChangeManager.newBuilder()
                            .setNodeId(identity.identity().nodeId()))
                    .build();
            LeaderGrpc.newBlockingStub(channel)
                    .withDeadlineAfter(TRY_DELAY.toMillis(), TimeUnit.MILLISECONDS)
                    .execute(ExecuteRequest.newBuilder().setCommand(question).build());
            return true;
        } catch (StatusRuntimeException e) {
            return e.getStatus().getCode() != Status.Code.UNIMPLEMENTED;
        } finally {
            channel.shutdownNow();
        }
    }

    private CaClient caClient(ManagedChannel channel) {
        return new CaClient(channel, random);
    }

    private <T> T withRetries(String address, ChannelFactory opener, Step<T> step)
            throws EnrolmentException, InterruptedException {
        for (int attempt = 1; ; attempt++) {
            EnrolmentException failure;
            try {
                ManagedChannel channel = opener.open();
                try {
                    return step.run(channel);
                } finally {
                    channel.shutdownNow();
                }
            } catch (StatusRuntimeException e) {
                if (Thread.interrupted()) {
                    throw new InterruptedException("join was interrupted");
                }
                failure = EnrolmentException.of(address, e);
            } catch (CredentialException | SSLException e) {
                throw new EnrolmentException(
                        "invalid response from the manager at " + address + ": " + e.getMessage(), e);
            }
            if (attempt == TRIES_MAX || !failure.isTransient()) {
                throw failure;
            }
            LOG.info("agent: failed to join through manager {}, retrying: {}", address, failure.getMessage());
            Thread.sleep(TRY_DELAY);
        }
    }
}
