package io.skep.network.floating;

import io.skep.network.floating.ElectionMessage.MessageType;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;

/**
 * Encodes election messages as the ARP probes and announcements of RFC 5227, which take the same path as the clients'
 * ARP and pass IP firewalls. The target hardware address, which other hosts ignore in a request, carries "skep", the
 * type and the rank.
 */
final class ArpFrames {
    static final short ETHER_TYPE = 0x0806;

    /** The shortest Ethernet frame. */
    static final int FRAME_BYTES = 60;

    private static final HexFormat MAC = HexFormat.ofDelimiter(":");

    /** The EtherType, then the types and lengths of Ethernet and IPv4 addresses. */
    private static final long HEADER = 0x0806_0001_0800_0604L;

    private static final short REQUEST = 1;
    private static final int MARKER = 0x736b6570;

    /** The index is a type's code on the wire. */
    private static final List<MessageType> TYPES =
            List.of(MessageType.PROBE, MessageType.ANNOUNCE, MessageType.RELEASE);

    // Offsets in a frame.
    private static final int HEADER_START = 12;
    private static final int OPERATION = 20;
    private static final int SENDER_MAC = 22;
    private static final int SENDER_IP = 28;
    private static final int TARGET_MAC = 32;
    private static final int TYPE_CODE = 36;
    private static final int RANK = 37;
    private static final int TARGET_IP = 38;
    private static final int END = 42;

    private ArpFrames() {}

    static byte[] encode(ElectionMessage message, InetAddress address) {
        byte[] sender = MAC.parseHex(message.macAddress());
        return ByteBuffer.allocate(FRAME_BYTES)
                .put(MAC.parseHex("ff:ff:ff:ff:ff:ff"))
                .put(sender)
                .putLong(HEADER)
                .putShort(REQUEST)
                .put(sender)
                .put(message.type() == MessageType.ANNOUNCE ? address.getAddress() : new byte[4])
                .putInt(MARKER)
                .put((byte) TYPES.indexOf(message.type()))
                .put((byte) message.rank())
                .put(address.getAddress())
                .array();
    }

    /** Returns nothing for a frame that is malformed or does not affect the election for this address. */
    static Optional<ElectionMessage> decode(byte[] bytes, InetAddress address) {
        ByteBuffer frame = ByteBuffer.wrap(bytes);
        if (bytes.length < END || frame.getLong(HEADER_START) != HEADER) {
            return Optional.empty();
        }
        int floating = ByteBuffer.wrap(address.getAddress()).getInt();
        String sender = MAC.formatHex(bytes, SENDER_MAC, SENDER_IP);
        int code = bytes[TYPE_CODE] & 0xff;
        if (frame.getShort(OPERATION) == REQUEST
                && frame.getInt(TARGET_MAC) == MARKER
                && frame.getInt(TARGET_IP) == floating
                && code < TYPES.size()) {
            return Optional.of(new ElectionMessage(TYPES.get(code), bytes[RANK] & 0xff, sender));
        }
        return frame.getInt(SENDER_IP) == floating
                ? Optional.of(new ElectionMessage(MessageType.IN_USE, 0, sender))
                : Optional.empty();
    }
}
