package io.skep.gossip;

import java.security.SecureRandom;
import java.util.List;

/**
 * An encrypted memberlist ping for whichever node receives it. Skep and Docker Engines acknowledge it to its sender, so
 * it tests the path to their gossip port.
 */
public final class GossipPing {
    private static final MemberlistMessage PING = new MemberlistMessage.Ping(1, "", null, "");
    private static final SecureRandom RANDOM = new SecureRandom();

    private GossipPing() {}

    /** Returns the ping as a UDP payload. */
    public static byte[] datagram(List<Gossip.Key> keys) {
        return new GossipKeyring(keys, RANDOM).encryptDatagram(MemberlistCodec.encodeDatagram(PING));
    }

    /** Returns the ping as the content of a TCP connection. */
    public static byte[] stream(List<Gossip.Key> keys) {
        return new GossipKeyring(keys, RANDOM).encryptStream(MemberlistCodec.encodeStream(PING));
    }
}
