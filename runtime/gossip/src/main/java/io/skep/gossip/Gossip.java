package io.skep.gossip;

import com.google.protobuf.ByteString;
import java.net.InetAddress;
import java.util.List;
import java.util.Map;

/**
 * What nodes tell each other about overlay networks: who is there, and the entries that each node puts into the tables
 * of a network, as Docker Engines speak it.
 *
 * <p>All methods may be called by any thread, return at once, and are remembered: keys, seeds, networks and entries may
 * be given in any order and before anybody was reached. Nothing is sent before there are keys.
 */
public interface Gossip extends AutoCloseable {
    /** Where an address is: values are {@link io.skep.gossip.wire.PeerRecord}, keys the ids of endpoints. */
    String PEERS = "overlay_peer_table";

    /** What an address is called and serves: {@link io.skep.gossip.wire.EndpointRecord} under the same keys. */
    String ENDPOINTS = "endpoint_table";

    /**
     * An entry of another node.
     *
     * @param owner name of the {@link Member} that put it
     */
    record Entry(String networkId, String table, String key, ByteString value, String owner) {}

    /**
     * A node that is there now, this one too.
     *
     * @param name changes when the node starts anew
     * @param meta what the node says of itself: {@link #META}, or nothing if it is a Docker Engine
     */
    record Member(String name, InetAddress address, String meta) {
        /** Whether the node runs Skep. */
        public boolean skep() {
            return meta.startsWith("skep/");
        }

        /** Whether the node answers probes on the tunnel of the routing mesh, which version 1 does not. */
        public boolean answersMeshProbes() {
            return skep() && !meta.equals("skep/1");
        }
    }

    /** What Skep's nodes say of themselves. */
    String META = "skep/2";

    /**
     * A key of the cluster, as managers hand it out.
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

    /** Told one thing after the other, on one thread; must return soon. */
    interface Listener {
        /** An entry is new or has another value or owner. */
        void put(Entry entry);

        /** An entry is gone: deleted, its owner is gone, or this node left the network. */
        void removed(Entry entry);

        /**
         * An entry is gone because its owner is, without a farewell: what it says of containers may still be so. A node
         * that starts anew puts it again soon.
         */
        default void orphaned(Entry entry) {
            removed(entry);
        }

        /** Another node has taken note of an own entry that is disabled, and acts by it. */
        default void noted(String networkId, String key, String member) {}

        /** Who is there now, by name. */
        void members(Map<String, Member> byName);
    }

    /** The keys of the cluster. Give all of them at each change; a rotation follows from their times. */
    void keys(List<Key> keys);

    /** Addresses of managers: asked until one answers, and again when this node finds itself alone. */
    void seeds(List<InetAddress> managers);

    /** Takes part in a network: its entries are told to the listener, and own ones reach others. */
    void join(String networkId);

    /** Takes no part any more: own entries of the network are removed everywhere, those of others here. */
    void leave(String networkId);

    /** Puts an own entry, or changes it. */
    void put(String networkId, String table, String key, ByteString value);

    /**
     * Tells the owner of an entry that is disabled that this node acts by it. Only nodes of Skep understand that, and
     * it may be lost.
     */
    void note(Entry entry);

    /** Removes an own entry. */
    void remove(String networkId, String table, String key);

    /**
     * Says farewell, so that others forget this node and its entries at once, and closes. Takes a second at most. The
     * listener hears nothing more.
     */
    void depart();

    /** Ends without a word: others keep this node's entries for the seconds in which it may come back. */
    @Override
    void close();
}
