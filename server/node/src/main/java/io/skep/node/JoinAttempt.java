package io.skep.node;

import io.skep.agent.ca.Enrolment;
import io.skep.agent.ca.Enrolment.Result;
import io.skep.agent.ca.EnrolmentException;
import io.skep.certs.CredentialException;
import io.skep.certs.swarm.NodeCredentials;
import io.skep.control.model.CommandException;
import io.skep.manager.ManagerSettings.Start;
import io.skep.node.SwarmAddresses.HostPort;
import io.skep.node.SwarmDirectory.Setup;
import io.skep.node.SwarmException.Kind;
import io.skep.node.SwarmNode.JoinRequest;
import java.io.IOException;
import java.net.InetAddress;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An attempt to join a swarm. It has its own thread, because it continues after its caller stops waiting, until it
 * completes or the node is told to leave.
 */
final class JoinAttempt {
    private static final Logger LOG = LoggerFactory.getLogger(JoinAttempt.class);

    private final NodeSettings settings;
    private final SwarmDirectory directory;
    private final RunningNodeFactory nodes;
    private final JoinRequest request;
    private final Consumer<RunningNode> onActive;
    private final BiConsumer<JoinAttempt, String> onFailure;
    private final HostPort listen;
    private final Optional<HostPort> advertise;
    private final String dataPath;
    private final CompletableFuture<Void> done = new CompletableFuture<>();
    private volatile @Nullable Thread thread;

    /** Whether the caller has stopped waiting, so that a failure must be reported in the node's status. */
    private volatile boolean abandoned;

    /**
     * Checks the request's addresses, and changes nothing.
     *
     * @param onFailure gets the error for the node's status, which is empty if the caller gets it instead
     */
    JoinAttempt(
            NodeSettings settings,
            SwarmDirectory directory,
            RunningNodeFactory nodes,
            JoinRequest request,
            Consumer<RunningNode> onActive,
            BiConsumer<JoinAttempt, String> onFailure) {
        if (request.remoteAddresses().isEmpty()) {
            throw new SwarmException(Kind.INVALID, "at least 1 RemoteAddr is required to join");
        }
        this.settings = settings;
        this.directory = directory;
        this.nodes = nodes;
        this.request = request;
        this.onActive = onActive;
        this.onFailure = onFailure;
        SwarmAddresses addresses = SwarmAddresses.ofHost();
        this.listen = addresses.listen(request.listenAddress().isEmpty() ? "0.0.0.0" : request.listenAddress());
        // With no advertise address and a wildcard listener, use the source address towards the manager.
        this.advertise = request.advertiseAddress().isEmpty()
                        && settings.defaultAdvertiseAddress().isEmpty()
                        && listen.host().isAnyLocalAddress()
                ? Optional.empty()
                : Optional.of(
                        addresses.advertise(request.advertiseAddress(), settings.defaultAdvertiseAddress(), listen));
        this.dataPath = addresses
                .dataPath(request.dataPathAddress())
                .map(InetAddress::getHostAddress)
                .orElse("");
    }

    void start() {
        thread = Thread.ofVirtual().name("node-join").start(this::run);
    }

    /** Waits as the caller of the join, and throws its failure. */
    void awaitResult() {
        try {
            done.get(RunningNode.COMMAND_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
        } catch (TimeoutException e) {
            abandoned = true;
            throw SwarmErrors.joinTimeout();
        } catch (ExecutionException e) {
            if (e.getCause() instanceof SwarmException refusal) {
                throw refusal;
            }
            throw new IllegalStateException("a join attempt failed unexpectedly", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new SwarmException(Kind.INTERNAL, "the daemon is shutting down");
        }
    }

    void awaitEnd(long nanos) throws InterruptedException {
        try {
            done.get(nanos, TimeUnit.NANOSECONDS);
        } catch (TimeoutException | ExecutionException e) {
            LOG.trace("swarm: join has not completed", e);
        }
    }

    /** Interrupts the attempt and waits for its thread. The node may have joined all the same. */
    void stop() {
        Thread running = thread;
        if (running == null) {
            return;
        }
        running.interrupt();
        try {
            running.join(RunningNode.COMMAND_TIMEOUT);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void run() {
        RunningNode node = null;
        try {
            String remote = request.remoteAddresses().getFirst();
            Enrolment enrolment = new Enrolment(settings.version(), settings.clock(), nodes.random());
            Result enrolled = enrolment.enrol(remote, request.joinToken(), request.availability());
            HostPort advertised = advertise.orElseGet(
                    () -> new HostPort(SwarmAddresses.sourceAddressFor(Enrolment.parseAddress(remote)), listen.port()));
            node = completeJoin(enrolment, enrolled, remote, advertised);
            onActive.accept(node);
            node.awaitRegistered();
            done.complete(null);
        } catch (EnrolmentException e) {
            fail(node, SwarmErrors.of(e));
        } catch (CommandException e) {
            fail(node, SwarmErrors.of(e));
        } catch (SwarmException e) {
            fail(node, e);
        } catch (CredentialException | IOException e) {
            fail(node, new SwarmException(Kind.INTERNAL, String.valueOf(e.getMessage())));
        } catch (InterruptedException e) {
            fail(node, new SwarmException(Kind.UNAVAILABLE, "the join was cancelled by a request to leave the swarm"));
        }
    }

    private RunningNode completeJoin(Enrolment enrolment, Result enrolled, String remote, HostPort advertised)
            throws IOException, CredentialException, InterruptedException {
        NodeCredentials credentials = enrolled.credentials().withKeyEncryptionVersion(enrolled.unlockKeyVersion());
        if (credentials.identity().isManager() && !enrolment.acceptsManagers(remote, credentials)) {
            throw new SwarmException(
                    Kind.INVALID,
                    SwarmErrors.managedByDocker(credentials.identity().nodeId()));
        }
        directory.credentials().save(credentials, enrolled.unlockKey());
        Setup setup = new Setup(
                listen.toString(), advertised.toString(), SwarmAddresses.isLocal(advertised.host()), dataPath, false);
        RunningNode node = nodes.joined(credentials, enrolled.unlockKey(), setup, SwarmAddresses.withPort(remote));
        if (!node.isManager()) {
            node.run();
            return node;
        }
        boolean started = false;
        try {
            node.role().startManager(new Start.Join(List.of(SwarmAddresses.withPort(remote))));
            while (!node.role().awaitManagerReady(RunningNode.COMMAND_TIMEOUT)) {
                LOG.info("swarm: still waiting to join the Raft cluster node.id={}", node.nodeId());
            }
            node.run();
            started = true;
            return node;
        } finally {
            if (!started) {
                node.close();
            }
        }
    }

    private void fail(@Nullable RunningNode node, SwarmException refusal) {
        LOG.warn("swarm: failed to join: {}", refusal.getMessage());
        if (node != null) {
            node.close();
        }
        onFailure.accept(this, abandoned ? String.valueOf(refusal.getMessage()) : "");
        done.completeExceptionally(refusal);
    }
}
