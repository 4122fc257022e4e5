package io.skep.node;

import io.skep.backup.file.StateBackup;
import io.skep.backup.state.LocalBackups;
import io.skep.common.NodeConditions;
import io.skep.manager.ClusterAccess;
import io.skep.registry.RegistryPeers;
import io.skep.registry.RemoteRegistry;
import io.skep.registry.files.ManagerFileTrees;
import io.skep.store.ClusterState;
import io.skep.wire.Access;
import io.skep.wire.ClusterSpec;
import io.skep.wire.FloatingAddressReport;
import io.skep.wire.NodeSpec;
import io.skep.wire.Peer;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * This node's swarm membership, as used by {@code docker swarm init|join|leave|unlock} and {@code docker info}. Methods
 * block, and throw {@link SwarmException} when a request is rejected.
 */
public interface SwarmNode {
    /** The API's {@code LocalNodeState}. */
    enum LocalState {
        INACTIVE,
        PENDING,
        ACTIVE,
        ERROR,
        LOCKED
    }

    /**
     * The swarm status of this node.
     *
     * @param nodeId empty while inactive
     * @param nodeAddress the advertised address, without port
     * @param controlAvailable whether it is a manager that participates in the quorum
     * @param error the reason it is not active, or empty
     * @param remoteManagers the known managers
     */
    record Status(
            LocalState state,
            String nodeId,
            String nodeAddress,
            boolean controlAvailable,
            String error,
            List<Peer> remoteManagers) {
        public Status {
            remoteManagers = List.copyOf(remoteManagers);
        }
    }

    /** The parameters of {@code POST /swarm/init}. */
    record InitRequest(
            String listenAddress,
            String advertiseAddress,
            String dataPathAddress,
            int dataPathPort,
            boolean forceNewCluster,
            ClusterSpec spec,
            boolean autoLockManagers,
            NodeSpec.Availability availability,
            List<String> defaultAddressPools,
            int subnetSize) {
        public InitRequest {
            defaultAddressPools = List.copyOf(defaultAddressPools);
        }

        /** Omits the spec, which may contain the CA key. */
        @Override
        public String toString() {
            return "InitRequest[" + advertiseAddress + "]";
        }
    }

    /** The parameters of {@code POST /swarm/join}. */
    record JoinRequest(
            String listenAddress,
            String advertiseAddress,
            String dataPathAddress,
            List<String> remoteAddresses,
            String joinToken,
            NodeSpec.Availability availability) {
        public JoinRequest {
            remoteAddresses = List.copyOf(remoteAddresses);
        }

        /** Omits the join token. */
        @Override
        public String toString() {
            return "JoinRequest" + remoteAddresses;
        }
    }

    /**
     * The parameters for a first manager that starts with an existing state.
     *
     * @param notBefore a time that has passed, in case this host's clock is behind
     * @param state returns the state, without managers, for the current time
     * @param dryRun whether only the addresses are checked
     */
    record RestoreRequest(
            String listenAddress,
            String advertiseAddress,
            String dataPathAddress,
            Instant notBefore,
            Function<Instant, ClusterState> state,
            boolean dryRun) {}

    Status status();

    /** Returns the ID of the cluster in this node's certificate; empty without one. */
    default String clusterId() {
        return "";
    }

    /** Returns the current conditions of this node. */
    default List<NodeConditions.Active> conditions() {
        return List.of();
    }

    /** Returns this node's current part in the election for the floating address. */
    default FloatingAddressReport floatingAddress() {
        return FloatingAddressReport.getDefaultInstance();
    }

    /**
     * Checks that an IPv4 address is on this node's LAN and that no host there uses it.
     *
     * @throws IOException with the reason why it cannot be the floating address
     */
    default void probeFloatingAddress(String address) throws IOException, InterruptedException {
        throw new IOException("this node cannot probe its LAN");
    }

    /** Returns the access control rules that this node last received; empty if it never received any. */
    Access access();

    /** Returns the checks of the parts of this daemon that apply cluster settings. */
    SettingChecks settingChecks();

    /** Returns the cluster if this node is a running manager, and null otherwise. */
    @Nullable
    ClusterAccess cluster();

    /**
     * Like {@link #cluster}, but waits while this node's manager is starting.
     *
     * @return null on timeout, or immediately if this node does not have the manager role
     */
    @Nullable
    ClusterAccess awaitCluster(Duration timeout) throws InterruptedException;

    /** Returns a client for the cluster registry on a manager, or null if this host is not in a cluster. */
    @Nullable
    RemoteRegistry remoteRegistry();

    /** Returns a client for the registry replicas on the managers. */
    default RegistryPeers registryPeers() {
        return new RegistryPeers(() -> status().nodeId(), this::cluster);
    }

    /** Returns the file trees that stacks ship. Only a manager has all of them. */
    ManagerFileTrees fileTrees();

    /**
     * Creates a cluster or, with {@code forceNewCluster}, becomes the only manager of the current one. Returns the node
     * ID.
     */
    String init(InitRequest request);

    /**
     * Joins a cluster and waits until the node is a member. Throws after 20 s, but the attempt continues in the
     * background.
     */
    void join(JoinRequest request);

    /** Makes this node the only manager of an existing cluster; returns the node ID, or nothing in a dry run. */
    String restore(RestoreRequest request);

    /** Returns what this node can do for its cluster without a quorum. Fails unless it is in one. */
    default Survivor survivor() {
        throw SwarmErrors.notInSwarm();
    }

    /** Returns a backup of this manager's cluster, also without a quorum. */
    StateBackup backUp() throws IOException;

    /** Lists this manager's rotating backups, newest first. */
    List<LocalBackups.Entry> localBackups() throws IOException;

    void leave(boolean force);

    /** Decrypts the state of an autolocked manager. */
    void unlock(String key);
}
