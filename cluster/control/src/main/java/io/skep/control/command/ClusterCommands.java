package io.skep.control.command;

import com.google.protobuf.ByteString;
import io.skep.common.network.Subnet;
import io.skep.control.cluster.ClusterKeys;
import io.skep.control.cluster.NetworkKeys;
import io.skep.control.cluster.NodeCertificateExpiry;
import io.skep.control.cluster.NodeLiveness;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.CommandResults;
import io.skep.control.model.IdSource;
import io.skep.control.model.Lookups;
import io.skep.control.model.ProtoTimes;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.CAConfig;
import io.skep.wire.Cluster;
import io.skep.wire.ClusterSpec;
import io.skep.wire.CommandResult;
import io.skep.wire.EncryptionKey;
import io.skep.wire.InitCluster;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeSpec;
import io.skep.wire.RootCA;
import io.skep.wire.UpdateClusterRequest;
import java.time.Duration;

/** Handles the commands that initialize the cluster and update its spec. */
final class ClusterCommands {
    private static final String CLUSTER_NAME = "default";
    private static final Duration CERTIFICATE_EXPIRY_MIN = Duration.ofHours(1);
    private static final int HISTORY_LIMIT_DEFAULT = 5;
    private static final int SNAPSHOT_INTERVAL_DEFAULT = 10_000;
    private static final int SLOW_FOLLOWERS_ENTRIES_DEFAULT = 500;
    private static final int HEARTBEAT_TICK_DEFAULT = 1;
    private static final int ELECTION_TICK_DEFAULT = 10;
    private static final int SUBNET_PREFIX_DEFAULT = 24;
    private static final int SUBNET_PREFIX_MAX = 29;
    private static final String UNLOCK_SUBSYSTEM = "swarm-manager";

    private final IdSource ids;
    private final NetworkCommands networks;

    ClusterCommands(IdSource ids, NetworkCommands networks) {
        this.ids = ids;
        this.networks = networks;
    }

    /**
     * Creates the cluster, its first manager and the predefined networks. Settings, join tokens and keys that the
     * command omits get defaults.
     */
    CommandResult init(Transaction transaction, InitCluster command) {
        if (transaction.state().cluster() != null) {
            throw new CommandException(Code.ALREADY_EXISTS, "the cluster is already initialized");
        }
        Cluster.Builder cluster = command.getCluster().toBuilder().setWatchesProjects(true);
        cluster.setSpec(withDefaults(cluster.getSpec()));
        checkSpec(cluster.getSpec());
        checkPools(cluster);
        if (cluster.getSubnetSize() == 0) {
            cluster.setSubnetSize(SUBNET_PREFIX_DEFAULT);
        }
        RootCA.Builder root = cluster.getRootCaBuilder();
        if (root.getJoinTokens().getWorker().isEmpty()) {
            root.getJoinTokensBuilder().setWorker(ClusterKeys.newJoinToken(ids, root.getCaCert()));
        }
        if (root.getJoinTokens().getManager().isEmpty()) {
            root.getJoinTokensBuilder().setManager(ClusterKeys.newJoinToken(ids, root.getCaCert()));
        }
        if (cluster.getNetworkBootstrapKeysCount() == 0) {
            NetworkKeys.addInitial(cluster, ids);
        }
        setUnlockKeys(cluster, false);
        Cluster made = transaction.put(Kind.CLUSTER, cluster.build());
        Node.Builder node = command.getNode().toBuilder().setRole(NodeRole.MANAGER);
        node.getSpecBuilder().setDesiredRole(NodeRole.MANAGER).setMembership(NodeSpec.Membership.ACCEPTED);
        node.setVXLANUDPPort(made.getVXLANUDPPort());
        transaction.put(Kind.NODE, node.build());
        networks.createPredefined(transaction);
        return CommandResults.of(made);
    }

    CommandResult update(Transaction transaction, UpdateClusterRequest request) {
        if (!request.hasSpec()
                || !request.hasClusterVersion()
                || request.getClusterId().isEmpty()) {
            throw Lookups.invalidArgument();
        }
        Cluster cluster = Lookups.requireCluster(transaction.state());
        if (!cluster.getId().equals(request.getClusterId())) {
            throw new CommandException(Code.NOT_FOUND, "cluster " + request.getClusterId() + " not found");
        }
        ClusterSpec spec = request.getSpec();
        checkSpec(spec);
        Lookups.requireVersion(Kind.CLUSTER, cluster, true, request.getClusterVersion());
        Cluster.Builder updated = cluster.toBuilder().setSpec(spec);
        RootCA.Builder root = updated.getRootCaBuilder();
        beginRootRotation(root, cluster.getSpec().getCaConfig(), spec.getCaConfig());
        updated.getSpecBuilder().getCaConfigBuilder().clearSigningCaCert().clearSigningCaKey();
        if (request.getRotation().getWorkerJoinToken()) {
            root.getJoinTokensBuilder().setWorker(ClusterKeys.newJoinToken(ids, root.getCaCert()));
        }
        if (request.getRotation().getManagerJoinToken()) {
            root.getJoinTokensBuilder().setManager(ClusterKeys.newJoinToken(ids, root.getCaCert()));
        }
        setUnlockKeys(updated, request.getRotation().getManagerUnlockKey());
        Cluster result = updated.build();
        return CommandResults.of(transaction.put(
                Kind.CLUSTER, request.getRotation().getNetworkKeys() ? NetworkKeys.rotated(result, ids) : result));
    }

    private static ClusterSpec withDefaults(ClusterSpec given) {
        ClusterSpec.Builder spec = given.toBuilder();
        if (spec.getAnnotations().getName().isEmpty()) {
            spec.getAnnotationsBuilder().setName(CLUSTER_NAME);
        }
        if (!spec.hasOrchestration()) {
            spec.getOrchestrationBuilder().setTaskHistoryRetentionLimit(HISTORY_LIMIT_DEFAULT);
        }
        if (!spec.hasRaft()) {
            spec.getRaftBuilder()
                    .setSnapshotInterval(SNAPSHOT_INTERVAL_DEFAULT)
                    .setLogEntriesForSlowFollowers(SLOW_FOLLOWERS_ENTRIES_DEFAULT)
                    .setHeartbeatTick(HEARTBEAT_TICK_DEFAULT)
                    .setElectionTick(ELECTION_TICK_DEFAULT);
        }
        if (!spec.getDispatcher().hasHeartbeatPeriod()) {
            spec.getDispatcherBuilder().setHeartbeatPeriod(ProtoTimes.toProto(NodeLiveness.HEARTBEAT_PERIOD_DEFAULT));
        }
        if (!spec.getCaConfig().hasNodeCertExpiry()) {
            spec.getCaConfigBuilder()
                    .setNodeCertExpiry(ProtoTimes.toProto(NodeCertificateExpiry.CERTIFICATE_EXPIRY_DEFAULT));
        }
        return spec.build();
    }

    private static void checkSpec(ClusterSpec spec) {
        if (!spec.getAnnotations().getName().equals(CLUSTER_NAME)) {
            throw invalid("swarm spec must be named \"" + CLUSTER_NAME + "\"");
        }
        Duration heartbeat = ProtoTimes.duration(spec.getDispatcher().getHeartbeatPeriod());
        if (heartbeat.isNegative()) {
            throw invalid("heartbeat time period cannot be a negative duration");
        }
        Duration expiry = ProtoTimes.duration(spec.getCaConfig().getNodeCertExpiry());
        if (spec.getCaConfig().hasNodeCertExpiry() && expiry.compareTo(CERTIFICATE_EXPIRY_MIN) < 0) {
            throw invalid("minimum certificate expiry time is: 1h0m0s");
        }
        if (spec.getCaConfig().getExternalCasCount() > 0) {
            throw new CommandException(
                    Code.UNIMPLEMENTED,
                    "external certificate authorities are not supported: the managers sign node certificates; to use"
                            + " your own root CA, run \"skep swarm ca --rotate --ca-cert FILE --ca-key FILE\"");
        }
    }

    private static void checkPools(Cluster.Builder cluster) {
        int prefix = cluster.getSubnetSize();
        if (prefix > SUBNET_PREFIX_MAX) {
            throw invalid(
                    "invalid subnet size " + prefix + ": expected a prefix length of at most " + SUBNET_PREFIX_MAX);
        }
        for (String text : cluster.getDefaultAddressPoolList()) {
            Subnet pool;
            try {
                pool = Subnet.parseNetwork(text);
            } catch (IllegalArgumentException e) {
                throw invalid("invalid default address pool: " + e.getMessage());
            }
            if (!pool.isIpv4() || (prefix != 0 && pool.length() > prefix)) {
                throw invalid("invalid default address pool " + text + ": expected an IPv4 subnet large enough for /"
                        + prefix + " subnets");
            }
        }
    }

    /**
     * Records the desired root CA, to which {@code RootCaRotator} then migrates the nodes. A spec that a client sends
     * back unchanged starts no rotation.
     */
    private static void beginRootRotation(RootCA.Builder root, CAConfig former, CAConfig wanted) {
        ByteString certificate = wanted.getSigningCaCert();
        boolean forced = wanted.getForceRotate() != root.getLastForcedRotation();
        if (certificate.isEmpty() ? !forced : !forced && certificate.equals(former.getSigningCaCert())) {
            if (certificate.isEmpty() && !wanted.getSigningCaKey().isEmpty()) {
                throw invalid("if a signing CA key is provided, the signing CA cert must also be provided");
            }
            return;
        }
        if (certificate.equals(root.getCaCert())) {
            root.clearRootRotation();
        } else if (certificate.isEmpty()
                || !certificate.equals(root.getRootRotation().getCaCert())) {
            if (certificate.isEmpty() || wanted.getSigningCaKey().isEmpty()) {
                throw invalid("a new root CA requires both its certificate and its key");
            }
            root.setRootRotation(io.skep.wire.RootRotation.newBuilder()
                    .setCaCert(certificate)
                    .setCaKey(wanted.getSigningCaKey()));
        }
        root.setLastForcedRotation(wanted.getForceRotate());
    }

    private void setUnlockKeys(Cluster.Builder cluster, boolean rotate) {
        boolean locked = cluster.getSpec().getEncryptionConfig().getAutoLockManagers();
        if (!locked) {
            cluster.clearUnlockKeys();
        } else if (rotate || cluster.getUnlockKeysCount() == 0) {
            cluster.clearUnlockKeys()
                    .addUnlockKeys(EncryptionKey.newBuilder()
                            .setSubsystem(UNLOCK_SUBSYSTEM)
                            .setAlgorithm(EncryptionKey.Algorithm.AES_128_GCM)
                            .setKey(ClusterKeys.newUnlockKey(ids)));
        }
    }

    private static CommandException invalid(String text) {
        return new CommandException(Code.INVALID_ARGUMENT, text);
    }
}
