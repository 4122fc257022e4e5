package io.skep.agent.ca;

import com.google.protobuf.ByteString;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import io.skep.agent.transport.KnownManagers;
import io.skep.agent.transport.ManagerChannels;
import io.skep.certs.CredentialException;
import io.skep.certs.swarm.CertificateRequest;
import io.skep.certs.swarm.NodeCredentials;
import io.skep.certs.swarm.RenewalSchedule;
import io.skep.certs.swarm.TrustRoot;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeSpec;
import io.skep.wire.Peer;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Renews the node certificate before it expires and when the node's role changes.
 *
 * <p>Renews at a random point between 50% and 80% of the validity period; immediately if the certificate has expired or
 * was issued by a clock that was ahead; and half a second after a manager requests rotation or changes the role. While
 * a new role is expected, a certificate with the old role counts as a failure. Failures are retried forever with
 * backoff, and early when a reachable manager rejects the node because its certificate has expired.
 *
 * <p>One virtual thread calls {@link #run}; the other methods are thread-safe.
 */
public final class CertificateRenewer {
    private static final Logger LOG = LoggerFactory.getLogger(CertificateRenewer.class);

    /** How often the wall clock is polled, because timers do not notice clock changes. */
    private static final Duration CLOCK_CHECK = Duration.ofSeconds(2);

    private static final Duration CLOCK_STEP = Duration.ofMinutes(1);
    private static final Duration REJECTED_INTERVAL = Duration.ofMinutes(1);

    private final LiveCredentials credentials;
    private final KnownManagers managers;
    private final ManagerChannels channels;
    private final InstantSource clock;
    private final RandomGenerator random;
    private final BlockingQueue<Boolean> wakeSignals = new ArrayBlockingQueue<>(1);
    private final BlockingQueue<Boolean> retrySignals = new ArrayBlockingQueue<>(1);
    private volatile long rejectedNanos = System.nanoTime() - REJECTED_INTERVAL.toNanos();
    private volatile boolean forced;
    private volatile boolean failing;
    private volatile @Nullable NodeRole expectedRole;

    public CertificateRenewer(
            LiveCredentials credentials,
            KnownManagers managers,
            ManagerChannels channels,
            InstantSource clock,
            RandomGenerator random) {
        this.credentials = credentials;
        this.managers = managers;
        this.channels = channels;
        this.clock = clock;
        this.random = random;
    }

    /** Renews because a manager requested rotation. */
    public void forceRenewal() {
        forced = true;
        wakeSignals.offer(true);
    }

    /**
     * Renews because a manager rejected the certificate as expired, which this node cannot see if its clock is behind.
     * Limited to once a minute: if the manager's clock is wrong, a new certificate does not help.
     */
    public void onRejectedAsExpired() {
        long now = System.nanoTime();
        if (now - rejectedNanos >= REJECTED_INTERVAL.toNanos()) {
            rejectedNanos = now;
            forceRenewal();
            retrySignals.offer(true);
        }
    }

    /** Ends the retry delay if the certificate has expired, because a manager is reachable again. */
    public void onManagerReachable() {
        if (clock.instant().isAfter(credentials.current().leaf().getNotAfter().toInstant())) {
            retrySignals.offer(true);
        }
    }

    /** Renews unless the certificate already has this role. */
    public void expectRole(NodeRole role) {
        if (role == credentials.current().identity().role()) {
            expectedRole = null;
        } else {
            expectedRole = role;
            wakeSignals.offer(true);
        }
    }

    /** Returns the fix for a worker whose certificate has expired and was not renewed; otherwise empty. */
    public String problem() {
        NodeCredentials now = credentials.current();
        Instant end = now.leaf().getNotAfter().toInstant();
        if (channels.managerClock().instant().filter(end::isAfter).isPresent()) {
            // Only this node's clock says that it has expired, which is reported as clock skew.
            return "";
        }
        // A manager's peers are always Skep managers, and it must not be told to leave.
        if (!failing
                || now.identity().role() != NodeRole.WORKER
                || !clock.instant().isAfter(end)) {
            return "";
        }
        return "the certificate of this node expired on " + end
                + ". Skep managers renew it as soon as one is reachable."
                + " Docker managers do not: run \"skep swarm leave\", then \"skep swarm join\" to rejoin";
    }

    /** Renews until the thread is interrupted. */
    public void run() throws InterruptedException {
        int failures = 0;
        Instant due = RenewalSchedule.next(credentials.current().leaf(), random);
        while (true) {
            if (failures > 0) {
                awaitRetry(RenewalSchedule.retryDelay(failures, random));
            }
            awaitDue(due);
            try {
                renew();
                failing = false;
                due = RenewalSchedule.next(credentials.current().leaf(), random);
                // Clocks that disagree can make the new certificate due at once, and the next one too.
                failures = isDue(due) ? failures + 1 : 0;
            } catch (StatusRuntimeException | CredentialException | IOException e) {
                failing = true;
                String problem = problem();
                LOG.warn(
                        "agent: failed to renew the node certificate: {}{}",
                        e.getMessage(),
                        problem.isEmpty() ? "" : "; " + problem);
                failures++;
            }
        }
    }

    /** Waits until the delay has passed, a manager is reachable or the clock is set. */
    private void awaitRetry(Duration delay) throws InterruptedException {
        Instant start = clock.instant();
        long startNanos = System.nanoTime();
        while (true) {
            Duration waited = Duration.ofNanos(System.nanoTime() - startNanos);
            Duration step =
                    Duration.between(start.plus(waited), clock.instant()).abs();
            long left = Math.min(delay.minus(waited).toMillis(), CLOCK_CHECK.toMillis());
            if (left <= 0 || step.compareTo(CLOCK_STEP) > 0 || retrySignals.poll(left, TimeUnit.MILLISECONDS) != null) {
                return;
            }
        }
    }

    private void awaitDue(Instant due) throws InterruptedException {
        while (!forced && expectedRole == null && !isDue(due)) {
            wakeSignals.poll(CLOCK_CHECK.toMillis(), TimeUnit.MILLISECONDS);
        }
        if (forced || expectedRole != null) {
            Thread.sleep(RenewalSchedule.FORCED_DELAY);
        }
    }

    private boolean isDue(Instant due) {
        Instant now = clock.instant();
        Instant start = credentials.current().leaf().getNotBefore().toInstant();
        // The manager's clock must agree: if only this one is behind, a new certificate would start even later.
        boolean futureDated = now.isBefore(start)
                && channels.managerClock().instant().filter(start::isAfter).isPresent();
        return futureDated || !now.isBefore(due);
    }

    private void renew() throws CredentialException, IOException, InterruptedException {
        Peer manager = managers.pick();
        if (manager == null) {
            throw new CredentialException("no known manager address");
        }
        CertificateRequest request = CertificateRequest.generate();
        ManagedChannel channel = channels.forRenewal(manager.getAddr(), credentials.tls());
        try {
            CaClient calls = new CaClient(channel, random);
            ByteString chain = calls.issueCertificate(request, "", NodeSpec.Availability.ACTIVE);
            install(calls, chain, request);
            managers.observe(manager, KnownManagers.WEIGHT_GOOD);
        } catch (StatusRuntimeException e) {
            managers.observe(manager, KnownManagers.WEIGHT_BAD);
            throw e;
        } finally {
            channel.shutdownNow();
        }
        forced = false;
        NodeRole role = credentials.current().identity().role();
        NodeRole expected = expectedRole;
        if (expected != null && expected != role) {
            throw new CredentialException("the new certificate has role " + role + ", expected " + expected);
        }
        expectedRole = null;
        LOG.info(
                "agent: node certificate renewed, valid until {} node.id={}",
                credentials.current().leaf().getNotAfter().toInstant(),
                credentials.current().identity().nodeId());
    }

    /**
     * Installs the new certificate. If it chains to another root, the cluster rotated its CA while this node was
     * offline; the new root is then fetched over the connection that the old root authenticates.
     */
    private void install(CaClient calls, ByteString chain, CertificateRequest request)
            throws CredentialException, IOException {
        Instant now = clock.instant();
        try {
            credentials.change(current -> current.renewed(chain, request, now));
        } catch (CredentialException e) {
            TrustRoot root = TrustRoot.parse(calls.rootCertificate());
            if (root.equals(credentials.current().root())) {
                throw e;
            }
            credentials.change(current -> {
                NodeCredentials accepted = NodeCredentials.acceptFromManager(root, chain, request, now);
                return new NodeCredentials(
                        root,
                        accepted.identity(),
                        accepted.chain(),
                        accepted.privateKey(),
                        current.keyEncryptionVersion(),
                        current.secrets());
            });
        }
    }
}
