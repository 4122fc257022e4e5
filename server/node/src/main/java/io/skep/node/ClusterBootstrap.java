package io.skep.node;

import com.google.protobuf.ByteString;
import io.skep.certs.CredentialException;
import io.skep.certs.Identifiers;
import io.skep.certs.swarm.CertificateRequest;
import io.skep.certs.swarm.JoinToken;
import io.skep.certs.swarm.NodeCredentials;
import io.skep.certs.swarm.NodeIdentity;
import io.skep.certs.swarm.RootCertificateAuthority;
import io.skep.certs.swarm.UnlockKey;
import io.skep.common.SupportedReleases;
import io.skep.node.SwarmNode.InitRequest;
import io.skep.wire.CAConfig;
import io.skep.wire.Certificate;
import io.skep.wire.Cluster;
import io.skep.wire.ClusterSpec;
import io.skep.wire.EncryptionKey;
import io.skep.wire.InitCluster;
import io.skep.wire.IssuanceStatus;
import io.skep.wire.JoinTokens;
import io.skep.wire.Node;
import io.skep.wire.NodeDescription;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeSpec;
import io.skep.wire.RootCA;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * The initial state of a new cluster: root CA, join tokens and the first manager.
 *
 * @param credentials the first manager's credentials
 * @param unlockKey the autolock key, or null
 * @param cluster the command that initializes the store
 */
record ClusterBootstrap(
        NodeCredentials credentials, @Nullable UnlockKey unlockKey, InitCluster cluster) {
    /** Keys of this subsystem unlock managers. */
    private static final String UNLOCK_SUBSYSTEM = "swarm-manager";

    private static final String CLUSTER_NAME = "default";

    /**
     * Creates the initial state.
     *
     * @throws CredentialException when the root certificate that the user gave cannot be used
     */
    static ClusterBootstrap create(InitRequest request, Instant now, SecureRandom random) throws CredentialException {
        CAConfig wanted = request.spec().getCaConfig();
        RootCertificateAuthority authority = wanted.getSigningCaCert().isEmpty()
                ? RootCertificateAuthority.create(now)
                : RootCertificateAuthority.load(wanted.getSigningCaCert(), wanted.getSigningCaKey());
        NodeIdentity identity = new NodeIdentity(Identifiers.next(random), NodeRole.MANAGER, Identifiers.next(random));
        CertificateRequest certificateRequest = CertificateRequest.generate();
        Duration validity = wanted.hasNodeCertExpiry()
                ? Duration.ofNanos(wanted.getNodeCertExpiry().getSeconds() * 1_000_000_000L)
                : RootCertificateAuthority.DEFAULT_VALIDITY;
        ByteString chain = authority.sign(certificateRequest.pem(), identity, validity, now);
        NodeCredentials credentials = NodeCredentials.accept(authority.trustRoot(), chain, certificateRequest, now);
        UnlockKey unlockKey = request.autoLockManagers() ? UnlockKey.generate(random) : null;

        ClusterSpec.Builder spec = request.spec().toBuilder();
        spec.getAnnotationsBuilder().setName(CLUSTER_NAME);
        spec.getEncryptionConfigBuilder().setAutoLockManagers(request.autoLockManagers());
        Cluster.Builder cluster = Cluster.newBuilder()
                .setId(identity.clusterId())
                .setSpec(spec)
                .setRootCa(RootCA.newBuilder()
                        .setCaKey(authority.keyPem())
                        .setCaCert(authority.certificatePem())
                        .setCaCertHash(authority.trustRoot().digest())
                        .setJoinTokens(JoinTokens.newBuilder()
                                .setWorker(JoinToken.generate(authority.trustRoot(), random)
                                        .text())
                                .setManager(JoinToken.generate(authority.trustRoot(), random)
                                        .text())))
                .addAllDefaultAddressPool(request.defaultAddressPools())
                .setSubnetSize(request.subnetSize())
                .setVXLANUDPPort(request.dataPathPort());
        if (unlockKey != null) {
            cluster.addUnlockKeys(
                    EncryptionKey.newBuilder().setSubsystem(UNLOCK_SUBSYSTEM).setKey(unlockKey.bytes()));
        }
        Node node = managerNode(identity, certificateRequest, chain, request.dataPathPort(), request.availability());
        return new ClusterBootstrap(
                credentials,
                unlockKey,
                InitCluster.newBuilder().setCluster(cluster).setNode(node).build());
    }

    /** Returns the node object of a first manager, whose certificate no other manager has issued. */
    static Node managerNode(
            NodeIdentity identity,
            CertificateRequest certificateRequest,
            ByteString chain,
            int dataPathPort,
            NodeSpec.Availability availability) {
        return Node.newBuilder()
                .setId(identity.nodeId())
                .setRole(NodeRole.MANAGER)
                // The ingress network gets its subnet before this node's agent registers.
                .setDescription(NodeDescription.newBuilder()
                        .setFeatureLevel(SupportedReleases.LEVEL)
                        .addAllRoutes(HostRoutes.read()))
                .setVXLANUDPPort(dataPathPort)
                .setSpec(NodeSpec.newBuilder()
                        .setDesiredRole(NodeRole.MANAGER)
                        .setMembership(NodeSpec.Membership.ACCEPTED)
                        .setAvailability(availability))
                .setCertificate(Certificate.newBuilder()
                        .setRole(NodeRole.MANAGER)
                        .setCn(identity.nodeId())
                        .setCsr(certificateRequest.pem())
                        .setCertificate(chain)
                        .setStatus(IssuanceStatus.newBuilder().setState(IssuanceStatus.State.ISSUED)))
                .build();
    }

    /** Returns the autolock key of a cluster, or null. */
    static @Nullable UnlockKey unlockKeyOf(Cluster cluster) {
        UnlockKey found = null;
        for (EncryptionKey key : cluster.getUnlockKeysList()) {
            if (key.getSubsystem().equals(UNLOCK_SUBSYSTEM)) {
                found = new UnlockKey(key.getKey());
            }
        }
        return found;
    }

    /** Omits the keys and tokens. */
    @Override
    public String toString() {
        return "FirstManager[" + credentials + "]";
    }
}
