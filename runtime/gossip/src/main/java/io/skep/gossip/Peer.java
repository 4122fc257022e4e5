package io.skep.gossip;

import java.util.Map;
import java.util.TreeMap;

/** The state of another node in {@link Tables}: its presence and the networks that it has joined. */
final class Peer {
    enum Presence {
        ACTIVE,
        FAILED,
        LEFT
    }

    /** Records that a node joined or left a network at a Lamport time. */
    record Attachment(long time, long forgetMillis) {
        boolean leaving() {
            return forgetMillis != Long.MAX_VALUE;
        }
    }

    Node node;
    Presence presence = Presence.ACTIVE;

    /** When it last said that it is there or goes, by its logical clock. */
    long time;

    long changedMillis;
    final Map<String, Attachment> networks = new TreeMap<>();

    /** Something of it was heard that could not be taken, as it was not known to take part. */
    boolean missed;

    Peer(Node node) {
        this.node = node;
    }

    boolean takesPart(String networkId) {
        Attachment attachment = networks.get(networkId);
        return presence == Presence.ACTIVE && attachment != null && !attachment.leaving();
    }
}
