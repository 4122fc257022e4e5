package io.skep.node;

import io.skep.agent.ca.LiveCredentials;
import io.skep.certs.swarm.NodeCredentials;
import io.skep.certs.swarm.UnlockKey;
import io.skep.node.SwarmAddresses.HostPort;
import io.skep.node.SwarmDirectory.Setup;
import io.skep.raft.RaftSettings;
import io.skep.store.ClusterState;
import io.skep.store.RaftDirectoryState;
import io.skep.wire.Peer;
import java.io.IOException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.InstantSource;
import java.util.List;
import java.util.Objects;

/** Writes the swarm directory of a stopped daemon, so that it starts as the node that a Docker Engine was. */
public final class AdoptedNode {
    private final SwarmDirectory directory;
    private final NodeCredentials credentials;
    private final Setup setup;

    /**
     * Checks the addresses, and writes nothing yet.
     *
     * @throws SwarmException if one is invalid
     */
    public AdoptedNode(
            Path dataRoot,
            NodeCredentials credentials,
            String listenAddress,
            String advertiseAddress,
            String dataPathAddress) {
        SwarmAddresses addresses = SwarmAddresses.ofHost();
        HostPort listen = addresses.listen(listenAddress);
        HostPort advertise = addresses.advertise(advertiseAddress, "", listen);
        this.directory = new SwarmDirectory(dataRoot);
        this.credentials = credentials;
        this.setup = new Setup(
                listen.toString(),
                advertise.toString(),
                SwarmAddresses.isLocal(advertise.host()),
                dataPathAddress,
                false);
    }

    /** Replaces the directory with that of a worker, which knows the same managers as Docker. */
    public void writeWorker(Path dockerRoot) throws IOException {
        directory.delete();
        directory.saveSetup(setup);
        directory.saveManagers(new SwarmDirectory(dockerRoot).managers());
        directory.credentials().save(credentials, null);
    }

    /** Replaces the directory with that of the only manager of a cluster, locked if the cluster has autolock. */
    public void writeManager(ClusterState state) throws IOException {
        UnlockKey unlockKey = ClusterBootstrap.unlockKeyOf(Objects.requireNonNull(state.cluster()));
        NodeCredentials keyed = RaftKeys.withNewKey(credentials, new SecureRandom());
        String nodeId = credentials.identity().nodeId();
        directory.delete();
        directory.saveSetup(setup.withManagerJoined(true));
        directory.saveManagers(List.of(Peer.newBuilder()
                .setNodeId(nodeId)
                .setAddr(setup.advertiseAddress())
                .build()));
        RaftKeys keys =
                new RaftKeys(new LiveCredentials(directory.credentials(), keyed, unlockKey, InstantSource.system()));
        RaftDirectoryState.seed(new RaftSettings(nodeId, setup.advertiseAddress(), directory.raft(), keys), state);
        directory.credentials().save(keyed, unlockKey);
    }
}
