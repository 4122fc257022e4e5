package io.skep.control.cluster;

import com.google.protobuf.ByteString;
import io.skep.certs.CredentialException;
import io.skep.certs.swarm.TrustRoot;
import io.skep.control.model.IdSource;
import io.skep.control.model.Loop;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Cluster;
import io.skep.wire.IssuanceStatus;
import io.skep.wire.JoinTokens;
import io.skep.wire.Node;
import io.skep.wire.NodeTLSInfo;
import io.skep.wire.RootCA;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * Drives a root CA rotation to completion.
 *
 * <p>From the start of a rotation, certificates are signed with the new key. Nodes without such a certificate are told
 * to renew, {@link #BATCH} nodes every {@link #PERIOD}. When all have renewed, the new root replaces the old one and
 * the join tokens, which contain its digest, are regenerated. A node that is down blocks the rotation until it returns
 * or is removed, because it would no longer trust any peer.
 */
public final class RootCaRotator implements Loop {
    static final int BATCH = 30;
    static final Duration PERIOD = Duration.ofSeconds(3);

    private final IdSource ids;
    private boolean toCheck = true;
    private @Nullable Instant nextBatch;

    public RootCaRotator(IdSource ids) {
        this.ids = ids;
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        toCheck |= event.as(Kind.NODE) != null || event.as(Kind.CLUSTER) != null;
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        boolean due = nextBatch != null && !now.isBefore(nextBatch);
        if (!toCheck && !due) {
            return;
        }
        toCheck = false;
        Cluster cluster = transaction.state().cluster();
        if (cluster == null || !cluster.getRootCa().hasRootRotation()) {
            nextBatch = null;
            return;
        }
        TrustRoot root = root(cluster.getRootCa().getRootRotation().getCaCert());
        boolean complete = true;
        boolean mayAsk = nextBatch == null || due;
        int asked = 0;
        for (Node node : transaction.state().nodes().values()) {
            if (isIssuedBy(root, node.getDescription().getTlsInfo())) {
                continue;
            }
            complete = false;
            if (mayAsk
                    && asked < BATCH
                    && node.getCertificate().getStatus().getState() == IssuanceStatus.State.ISSUED) {
                transaction.put(Kind.NODE, rotating(node));
                asked++;
            }
        }
        if (complete) {
            nextBatch = null;
            transaction.put(Kind.CLUSTER, with(root, cluster));
        } else if (mayAsk) {
            nextBatch = now.plus(PERIOD);
        }
    }

    private static Node rotating(Node node) {
        Node.Builder rotating = node.toBuilder();
        rotating.getCertificateBuilder().getStatusBuilder().setState(IssuanceStatus.State.ROTATE);
        return rotating.build();
    }

    private static boolean isIssuedBy(TrustRoot root, NodeTLSInfo info) {
        X509Certificate issuer = root.certificates().getFirst();
        return info.getCertIssuerPublicKey()
                        .equals(ByteString.copyFrom(issuer.getPublicKey().getEncoded()))
                && info.getCertIssuerSubject()
                        .equals(ByteString.copyFrom(
                                issuer.getSubjectX500Principal().getEncoded()));
    }

    private Cluster with(TrustRoot root, Cluster cluster) {
        io.skep.wire.RootRotation rotation = cluster.getRootCa().getRootRotation();
        return cluster.toBuilder()
                .setRootCa(RootCA.newBuilder()
                        .setCaCert(rotation.getCaCert())
                        .setCaKey(rotation.getCaKey())
                        .setCaCertHash(root.digest())
                        .setJoinTokens(JoinTokens.newBuilder()
                                .setWorker(ClusterKeys.newJoinToken(ids, rotation.getCaCert()))
                                .setManager(ClusterKeys.newJoinToken(ids, rotation.getCaCert())))
                        .setLastForcedRotation(cluster.getRootCa().getLastForcedRotation()))
                .build();
    }

    private static TrustRoot root(ByteString pem) {
        try {
            return TrustRoot.parse(pem);
        } catch (CredentialException e) {
            throw new IllegalStateException(
                    "failed to parse the new root CA certificate, which was validated earlier", e);
        }
    }

    @Override
    public @Nullable Instant nextWake() {
        return nextBatch;
    }
}
