package io.skep.gossip;

import com.google.protobuf.ByteString;
import java.net.InetAddress;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;

/**
 * The gossip control plane of overlay networks, compatible with Docker Engine: cluster membership, and the entries that
 * each node publishes in a network's tables.
 *
 * <p>Thread-safe and non-blocking. Keys, seeds, networks and entries may be set in any order, even before a peer is
 * reachable. Nothing is sent until keys are set.
 */
public interface Gossip extends AutoCloseable {
    /** The table that locates endpoints: {@link io.skep.gossip.wire.PeerRecord} by endpoint id. */
    String PEERS = "overlay_peer_table";

    /** The table of DNS names and services: {@link io.skep.gossip.wire.EndpointRecord} by endpoint id. */
    String ENDPOINTS = "endpoint_table";

    /**
     * A table entry owned by another node.
     *
     * @param owner the name of the {@link Member} that published it
     */
    record Entry(String networkId, String table, String key, ByteString value, String owner) {}

    /**
     * A live member of the gossip cluster, including this node.
     *
     * @param name may change when the node restarts
     * @param meta the node's metadata: {@link #META}, or empty for a Docker Engine
     */
    record Member(String name, InetAddress address, String meta) {
        /** Whether the node runs Skep. */
        public boolean isSkep() {
            return meta.startsWith("skep/");
        }
    }

    /** The memberlist metadata of Skep nodes. */
    String META = "skep/3";

    /** The change of an endpoint that a node acknowledges. */
    enum Change {
        ANNOUNCED,
        WITHDRAWN
    }

    /**
     * A gossip encryption key, as distributed by the managers.
     *
     * @param secret 16, 24 or 32 bytes
     * @param lamportTime orders the keys: the middle one encrypts, all of them decrypt
     */
    record Key(ByteString secret, long lamportTime) {
        @Override
        public String toString() {
            return "Key[" + lamportTime + "]";
        }
    }

    /** Receives events in order on one thread. Must not block. */
    interface Listener {
        /** An entry was created, or its value or owner changed. */
        void put(Entry entry);

        /** An entry is gone: deleted, its owner is gone, or this node left the network. */
        void removed(Entry entry);

        /**
         * An entry was removed because its owner failed without leaving, so its containers may still be running. A
         * restarted node soon publishes it again.
         */
        default void orphaned(Entry entry) {
            removed(entry);
        }

        /** Another node has acknowledged a change of one of this node's endpoints. */
        default void acknowledged(String networkId, String key, Change change, String member) {}

        /** Reports the live members by name. */
        void membersChanged(Map<String, Member> byName);
    }

    /** Replaces all encryption keys. Their Lamport times determine the primary key, and so drive rotation. */
    void setKeys(List<Key> keys);

    /** Sets the manager addresses to join through. They are tried until one responds, and again when isolated. */
    void setSeeds(List<InetAddress> managers);

    /**
     * Sets the Docker Engines that a manager contacts while they are not members. An engine that has failed to reach
     * its managers retries only once a minute.
     *
     * @param nodes called on the gossip thread; must not block
     */
    void setDockerEngines(Supplier<List<InetAddress>> nodes);

    /** Joins a network: the listener receives its entries, and local entries are published. */
    void join(String networkId);

    /** Leaves a network: this node's entries are removed everywhere, and remote entries locally. */
    void leave(String networkId);

    /** Creates or updates an entry that this node owns. */
    void put(String networkId, String table, String key, ByteString value);

    /** Acknowledges an entry to its owner. Only Skep nodes understand the message, and it may be lost. */
    void acknowledge(Entry entry, Change change);

    /** Removes an entry that this node owns. */
    void remove(String networkId, String table, String key);

    /**
     * Leaves the cluster gracefully, so that peers remove this node and its entries at once, and closes. Takes at most
     * a second. The listener receives no further events.
     */
    void leaveCluster();

    /** Stops without leaving: peers keep this node's entries for a few seconds, in case it restarts. */
    @Override
    void close();
}
