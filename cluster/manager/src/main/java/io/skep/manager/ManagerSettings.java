package io.skep.manager;

import io.skep.certs.tls.TlsIdentity;
import io.skep.raft.KeyRing;
import io.skep.raft.RaftTiming;
import io.skep.wire.InitCluster;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.List;

/**
 * The startup settings of a manager.
 *
 * @param identity the node's server and client certificate, which contains the node ID and cluster ID and may be
 *     replaced at runtime
 * @param listenAddress the listen address for nodes and other managers
 * @param advertiseAddress the host:port advertised to them
 * @param raftDirectory the directory of the Raft log
 * @param raftKeys the encryption keys of the Raft log
 * @param start the start mode
 * @param raftTiming the Raft heartbeat and election timeouts
 */
public record ManagerSettings(
        TlsIdentity identity,
        InetSocketAddress listenAddress,
        String advertiseAddress,
        Path raftDirectory,
        KeyRing raftKeys,
        Start start,
        RaftTiming raftTiming) {
    /** The start mode of a manager's Raft log. */
    public sealed interface Start {
        /**
         * Creates a new cluster with this manager as its first member.
         *
         * @param cluster the initial cluster and node objects
         */
        record Bootstrap(InitCluster cluster) implements Start {}

        /**
         * Joins an existing cluster. The manager requests membership until it is granted, and needs no addresses
         * afterwards, even after a restart.
         *
         * @param addresses host:port of the managers to try, in order
         */
        record Join(List<String> addresses) implements Start {
            public Join {
                addresses = List.copyOf(addresses);
                if (addresses.isEmpty()) {
                    throw new IllegalArgumentException("joining requires the address of at least one manager");
                }
            }
        }

        /** Continues with the existing log. */
        record Restart() implements Start {}

        /** Continues with the existing log as the only manager, and drops all other members. */
        record ForceNewCluster() implements Start {}
    }
}
