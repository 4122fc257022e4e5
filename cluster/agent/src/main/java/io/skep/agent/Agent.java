package io.skep.agent;

import com.google.protobuf.ByteString;
import io.grpc.Channel;
import io.grpc.Deadline;
import io.grpc.Status;
import io.skep.agent.ca.CertificateRenewer;
import io.skep.agent.ca.LiveCredentials;
import io.skep.agent.task.TaskRunner;
import io.skep.agent.transport.KnownManagers;
import io.skep.agent.transport.LocalManager;
import io.skep.agent.transport.ManagerChannels;
import io.skep.certs.CredentialException;
import io.skep.certs.swarm.NodeCredentials;
import io.skep.certs.swarm.PeerClock;
import io.skep.certs.swarm.TrustRoot;
import io.skep.wire.IssuanceStatus;
import io.skep.wire.NodeDescription;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeTLSInfo;
import io.skep.wire.SessionMessage;
import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The agent of a node: runs an {@link AgentCore} with the system clock and real connections, and renews the node
 * certificate, until it is closed.
 *
 * <p>Uses two virtual threads. One is the core's serial executor, which also checks the node description for changes
 * every 20 s. The other renews the certificate.
 */
public final class Agent implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Agent.class);
    private static final Duration DESCRIPTION_PERIOD = Duration.ofSeconds(20);
    private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(5);

    private final LiveCredentials credentials;
    private final Supplier<NodeDescription> description;
    private final AgentListener listener;
    private final InstantSource clock;
    private final PeerClock managerClock;
    private final CertificateRenewer renewal;
    private final ScheduledThreadPoolExecutor serial;
    private final AgentCore core;
    private final Thread renewals;

    /**
     * Starts the agent.
     *
     * @param version the Skep version reported to managers
     * @param managers contains at least one manager; updated by the agent
     * @param ownManager preferred while it is reachable
     * @param description supplies the node description; the agent adds the TLS information
     */
    public Agent(
            String version,
            LiveCredentials credentials,
            KnownManagers managers,
            LocalManager ownManager,
            Supplier<NodeDescription> description,
            TaskRunner runner,
            AgentListener listener,
            InstantSource clock,
            RandomGenerator random) {
        this.credentials = credentials;
        this.description = description;
        this.listener = listener;
        this.clock = clock;
        ManagerChannels channels = new ManagerChannels(version, runner.unavailableReason(), clock);
        managerClock = channels.managerClock();
        renewal = new CertificateRenewer(credentials, managers, channels, clock, random);
        serial = new ScheduledThreadPoolExecutor(
                1, Thread.ofVirtual().name("agent").factory());
        serial.setRemoveOnCancelPolicy(true);
        core = new AgentCore(
                managers,
                ownManager,
                this::describe,
                runner,
                new CoreListener(),
                new AgentEnvironment(
                        serial, Deadline.getSystemTicker(), random, channels.transport(credentials.tls())));
        credentials.watch(changed -> core.renewSession());
        core.start();
        var _ = serial.scheduleWithFixedDelay(
                core::refreshDescription,
                DESCRIPTION_PERIOD.toMillis(),
                DESCRIPTION_PERIOD.toMillis(),
                TimeUnit.MILLISECONDS);
        renewals = Thread.ofVirtual().name("agent-renewals").start(this::renew);
    }

    private void renew() {
        try {
            renewal.run();
        } catch (InterruptedException e) {
            // The agent is closed.
        }
    }

    private NodeDescription describe() {
        NodeCredentials now = credentials.current();
        return description.get().toBuilder()
                .setTlsInfo(NodeTLSInfo.newBuilder()
                        .setTrustRoot(now.root().pem())
                        .setCertIssuerSubject(now.issuerSubject())
                        .setCertIssuerPublicKey(now.issuerPublicKey()))
                .build();
    }

    /** Adopts a root CA announced by a manager, provided that the node certificate chains to it. */
    private void updateRoot(ByteString pem) {
        NodeCredentials now = credentials.current();
        if (pem.isEmpty() || pem.equals(now.root().pem())) {
            return;
        }
        try {
            TrustRoot root = TrustRoot.parse(pem);
            credentials.change(current -> current.withRoot(root, clock.instant()));
        } catch (CredentialException | IOException e) {
            LOG.warn("agent: failed to apply the new cluster root CA certificate: {}", e.getMessage());
        }
    }

    /** Sends the description of the node to its manager now if it has changed. */
    public void refreshDescription() {
        core.refreshDescription();
    }

    /** Signals that a manager is reachable again, in case renewal of an expired certificate is waiting for one. */
    public void onManagerReachable() {
        renewal.onManagerReachable();
    }

    /** Connects again without a delay, because this node or a manager has a new address. */
    public void reconnect() {
        core.reconnect();
    }

    /** Returns how far this node's clock is ahead of its manager's; zero if that is not known. */
    public Duration clockSkew() {
        return managerClock.skew();
    }

    /** Returns a message for users if the certificate keeps this node out of its swarm; otherwise empty. */
    public String certificateProblem() {
        return renewal.problem();
    }

    /** Closes the session and stops all threads, waiting up to 5 s. Tasks keep running. */
    @Override
    public void close() {
        renewals.interrupt();
        try {
            core.stop().get(CLOSE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
            renewals.join(CLOSE_TIMEOUT);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (ExecutionException e) {
            throw new IllegalStateException("failed to stop the agent", e.getCause());
        } catch (TimeoutException e) {
            LOG.warn("agent: timed out waiting for shutdown, interrupting");
        } finally {
            serial.shutdownNow();
        }
    }

    /** Applies role, certificate and root CA changes from the session, then forwards each event to the owner. */
    private final class CoreListener implements AgentListener {
        @Override
        public void onRegistered() {
            listener.onRegistered();
        }

        @Override
        public void onSessionMessage(SessionMessage message) {
            if (message.hasNode()) {
                NodeRole role = message.getNode().getRole();
                // Until the observed role matches the desired role, a renewal would return the old role.
                if (role == message.getNode().getSpec().getDesiredRole()) {
                    renewal.expectRole(role);
                }
                if (message.getNode().getCertificate().getStatus().getState() == IssuanceStatus.State.ROTATE) {
                    renewal.forceRenewal();
                }
            }
            updateRoot(message.getRootCA());
            listener.onSessionMessage(message);
        }

        @Override
        public void onNodeCall(String callId, Channel manager) {
            listener.onNodeCall(callId, manager);
        }

        @Override
        public void onDisconnected(boolean registered, Status status) {
            if (status.getCode() == Status.Code.PERMISSION_DENIED) {
                renewal.onManagerReachable();
                if (String.valueOf(status.getDescription()).contains("has expired and must be renewed")) {
                    renewal.onRejectedAsExpired();
                }
            }
            listener.onDisconnected(registered, status);
        }
    }
}
