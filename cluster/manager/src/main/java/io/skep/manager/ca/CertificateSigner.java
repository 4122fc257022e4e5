package io.skep.manager.ca;

import com.google.protobuf.ByteString;
import com.google.protobuf.Duration;
import io.skep.certs.CredentialException;
import io.skep.certs.swarm.NodeIdentity;
import io.skep.certs.swarm.RootCertificateAuthority;
import io.skep.control.model.IdSource;
import io.skep.manager.leader.CommittedResult;
import io.skep.manager.rpc.Causes;
import io.skep.store.ClusterState;
import io.skep.store.Commit;
import io.skep.store.Consensus;
import io.skep.store.Consensus.Leadership;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Store;
import io.skep.wire.Certificate;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.CompleteCertificate;
import io.skep.wire.IssuanceStatus;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec;
import io.skep.wire.RootCA;
import java.time.InstantSource;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Signs pending node certificate requests while this manager is the leader.
 *
 * <p>Requests are found in each commit, and in the whole state when leadership starts, so a request survives the loss
 * of the leader that accepted it. One thread signs; each node is queued at most once.
 */
public final class CertificateSigner implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(CertificateSigner.class);

    private final Consensus consensus;
    private final Store store;
    private final Function<Command, CompletableFuture<CommittedResult>> submit;
    private final IdSource ids;
    private final InstantSource clock;
    private final ExecutorService worker = Executors.newSingleThreadExecutor(
            Thread.ofVirtual().name("skep-signer").factory());
    private final Set<String> queued = ConcurrentHashMap.newKeySet();
    private volatile boolean leading;

    // Confined to the worker thread: the cached CA, and the root that it was loaded from.
    private @Nullable RootCA authorityOf;
    private @Nullable RootCertificateAuthority authority;

    /**
     * Creates a signer that is idle until this manager becomes the leader.
     *
     * @param submit runs a command on the leader
     */
    public CertificateSigner(
            Consensus consensus,
            Store store,
            Function<Command, CompletableFuture<CommittedResult>> submit,
            IdSource ids,
            InstantSource clock) {
        this.consensus = consensus;
        this.store = store;
        this.submit = submit;
        this.ids = ids;
        this.clock = clock;
    }

    /** Called on each leadership change, and once at startup. */
    public synchronized void leadershipChanged() {
        Leadership leadership = consensus.leadership();
        boolean begins = leadership.ready() && !leading;
        leading = leadership.ready();
        if (begins) {
            signAll(store.state());
        }
    }

    /** Called by the consensus for each commit. */
    public void committed(Commit commit) {
        if (!leading) {
            return;
        }
        for (Event<?> event : commit.events()) {
            Event<Node> changed = event.as(Kind.NODE);
            if (changed != null && changed.after() != null) {
                enqueue(changed.after());
            }
            Event<Cluster> cluster = event.as(Kind.CLUSTER);
            if (cluster != null && authorityChanged(cluster)) {
                signAll(commit.after());
            }
        }
    }

    private static boolean authorityChanged(Event<Cluster> event) {
        return event.before() == null
                || event.after() == null
                || !event.before().getRootCa().equals(event.after().getRootCa());
    }

    private void signAll(ClusterState state) {
        state.nodes().values().forEach(this::enqueue);
    }

    private void enqueue(Node node) {
        if (needsCertificate(node) && queued.add(node.getId())) {
            try {
                worker.execute(() -> sign(node.getId()));
            } catch (RejectedExecutionException e) {
                LOG.debug("ca: stopping, the next leader will issue the certificate node.id={}", node.getId());
            }
        }
    }

    private static boolean needsCertificate(Node node) {
        IssuanceStatus.State state = node.getCertificate().getStatus().getState();
        return state == IssuanceStatus.State.RENEW
                || (state == IssuanceStatus.State.PENDING
                        && node.getSpec().getMembership() == NodeSpec.Membership.ACCEPTED);
    }

    private void sign(String nodeId) {
        queued.remove(nodeId);
        Node node = store.state().nodes().get(nodeId);
        Cluster cluster = store.state().cluster();
        if (!leading || node == null || cluster == null || !needsCertificate(node)) {
            return;
        }
        RootCertificateAuthority signer = authority(cluster.getRootCa());
        if (signer == null) {
            LOG.warn(
                    "ca: certificate request stays pending because the cluster has no CA signing key node.id={}",
                    nodeId);
            return;
        }
        Certificate.Builder certificate = node.getCertificate().toBuilder().setRole(node.getRole());
        try {
            Duration expiry = cluster.getSpec().getCaConfig().getNodeCertExpiry();
            ByteString chain = signer.sign(
                    certificate.getCsr(),
                    new NodeIdentity(nodeId, node.getRole(), cluster.getId()),
                    java.time.Duration.ofSeconds(expiry.getSeconds(), expiry.getNanos()),
                    clock.instant());
            certificate
                    .setCn(nodeId)
                    .setCertificate(chain)
                    .setStatus(IssuanceStatus.newBuilder().setState(IssuanceStatus.State.ISSUED));
        } catch (CredentialException e) {
            LOG.warn("ca: failed to issue certificate node.id={}: {}", nodeId, e.getMessage());
            certificate.setStatus(IssuanceStatus.newBuilder()
                    .setState(IssuanceStatus.State.FAILED)
                    .setErr(String.valueOf(e.getMessage())));
        }
        var _ = submit.apply(Command.newBuilder()
                        .setRequestId(ids.nextId())
                        .setCompleteCertificate(CompleteCertificate.newBuilder()
                                .setNodeId(nodeId)
                                .setCertificate(certificate))
                        .build())
                .whenComplete((executed, failure) -> {
                    if (failure != null) {
                        // The request stays in the store, where the next leader finds it.
                        LOG.warn("ca: failed to store certificate node.id={}: {}", nodeId, Causes.message(failure));
                    }
                });
    }

    /** Returns the signing CA for a root, or null if the cluster has no readable key for it. */
    private @Nullable RootCertificateAuthority authority(RootCA root) {
        if (root.equals(authorityOf)) {
            return authority;
        }
        try {
            RootCertificateAuthority made = null;
            if (!root.getCaKey().isEmpty()) {
                made = RootCertificateAuthority.load(root.getCaCert(), root.getCaKey());
                if (!root.getRootRotation().getCaKey().isEmpty()) {
                    RootCertificateAuthority next = RootCertificateAuthority.load(
                            root.getRootRotation().getCaCert(),
                            root.getRootRotation().getCaKey());
                    made = made.rotatingTo(next, made.crossSign(next.trustRoot()));
                }
            }
            authority = made;
            authorityOf = root;
            return made;
        } catch (CredentialException e) {
            LOG.error("ca: failed to load the root CA for signing: {}", e.getMessage());
            return null;
        }
    }

    @Override
    public void close() {
        worker.shutdownNow();
        try {
            if (!worker.awaitTermination(5, TimeUnit.SECONDS)) {
                LOG.warn("ca: timed out waiting for the certificate signer to stop");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
