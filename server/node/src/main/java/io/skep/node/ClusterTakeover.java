package io.skep.node;

import com.google.protobuf.ByteString;
import io.skep.backup.file.StateBackup;
import io.skep.certs.CredentialException;
import io.skep.certs.swarm.CertificateRequest;
import io.skep.certs.swarm.NodeCredentials;
import io.skep.certs.swarm.NodeIdentity;
import io.skep.certs.swarm.RootCertificateAuthority;
import io.skep.certs.swarm.UnlockKey;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Cluster;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeSpec;
import io.skep.wire.NodeStatus;
import java.time.Duration;
import java.time.Instant;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The first manager of a cluster whose state exists already. After a restore it gets a new node ID, because it has none
 * of the former managers' containers and volumes. A survivor keeps its own.
 *
 * @param credentials the manager's credentials, signed by the cluster's CA
 * @param unlockKey the cluster's autolock key, or null
 * @param state the given state and the manager's node
 */
record ClusterTakeover(
        NodeCredentials credentials, @Nullable UnlockKey unlockKey, ClusterState state) {
    static ClusterTakeover create(ClusterState state, String nodeId, Instant now) throws CredentialException {
        Cluster cluster = Objects.requireNonNull(state.cluster());
        RootCertificateAuthority authority = StateBackup.authority(cluster);
        NodeIdentity identity = new NodeIdentity(nodeId, NodeRole.MANAGER, cluster.getId());
        CertificateRequest request = CertificateRequest.generate();
        ByteString chain = authority.sign(request.pem(), identity, validity(cluster), now);
        Node.Builder manager = ClusterBootstrap.managerNode(
                identity, request, chain, cluster.getVXLANUDPPort(), NodeSpec.Availability.ACTIVE)
                .toBuilder();
        Node known = state.nodes().get(nodeId);
        if (known != null) {
            manager = known.toBuilder()
                    .setRole(NodeRole.MANAGER)
                    .setSpec(known.getSpec().toBuilder().setDesiredRole(NodeRole.MANAGER))
                    .setStatus(known.getStatus().toBuilder()
                            .setState(NodeStatus.State.UNKNOWN)
                            .clearMessage())
                    .setCertificate(manager.getCertificate());
        }
        Transaction transaction = new Transaction(state, now);
        // The host may have been a node of the lost cluster.
        transaction.put(
                Kind.NODE,
                manager.setVolumesUnreported(state.volumes().size() > 0).build());
        return new ClusterTakeover(
                NodeCredentials.accept(authority.trustRoot(), chain, request, now),
                ClusterBootstrap.unlockKeyOf(cluster),
                transaction.commit());
    }

    static Duration validity(Cluster cluster) {
        return ProtoTimes.duration(cluster.getSpec().getCaConfig().getNodeCertExpiry());
    }

    /** Omits the keys and secrets. */
    @Override
    public String toString() {
        return "ClusterTakeover[" + credentials + "]";
    }
}
