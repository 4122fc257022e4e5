package io.skep.network.kernel;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Builds a netlink request: a header, a fixed-size part and possibly nested attributes. {@link #next} appends further
 * messages, for a batch that is sent in one datagram.
 */
public final class NetlinkMessage {
    private static final int INITIAL_BYTES = 256;
    private static final int FLAGS_OFFSET = 6;
    private static final int SEQUENCE_OFFSET = 8;
    static final int NESTED = 0x8000;

    private ByteBuffer buffer = ByteBuffer.allocate(INITIAL_BYTES).order(ByteOrder.nativeOrder());

    /** The offset of each message's header. */
    private final List<Integer> starts = new ArrayList<>();

    public NetlinkMessage(int type, int flags) {
        next(type, flags);
    }

    /** Starts the next message of a batch. */
    public NetlinkMessage next(int type, int flags) {
        starts.add(buffer.position());
        reserve(Netlink.HEADER_BYTES)
                .putInt(0)
                .putShort((short) type)
                .putShort((short) flags)
                .putInt(0)
                .putInt(0);
        return this;
    }

    /** Returns the number of messages. */
    public int count() {
        return starts.size();
    }

    /** Requests an acknowledgment of the current message. */
    public void requestAcknowledgment() {
        int flags = starts.getLast() + FLAGS_OFFSET;
        buffer.putShort(flags, (short) (buffer.getShort(flags) | Netlink.ACKNOWLEDGE));
    }

    /** Appends a struct ifinfomsg. */
    NetlinkMessage link(int family, int index, int flags, int change) {
        return bytes(family, 0, 0, 0).number(index).number(flags).number(change);
    }

    /**
     * Appends a struct nfgenmsg.
     *
     * @param resource the subsystem, in the first and last message of a batch; otherwise 0
     */
    public NetlinkMessage netfilter(int family, int resource) {
        return bytes(family, 0, resource >> 8, resource);
    }

    NetlinkMessage bytes(int... bytes) {
        reserve(bytes.length);
        for (int each : bytes) {
            buffer.put((byte) each);
        }
        return this;
    }

    NetlinkMessage number(int number) {
        reserve(Integer.BYTES).putInt(number);
        return this;
    }

    /** Appends an attribute. */
    public NetlinkMessage attribute(int type, byte[] value) {
        reserve(4 + value.length)
                .putShort((short) (4 + value.length))
                .putShort((short) type)
                .put(value);
        return align();
    }

    NetlinkMessage attribute(int type, int value) {
        return attribute(type, nativeInt(value));
    }

    /** Appends a null-terminated string attribute. */
    public NetlinkMessage attribute(int type, String text) {
        return attribute(type, (text + "\0").getBytes(StandardCharsets.UTF_8));
    }

    /** Appends an integer attribute in network byte order, which netfilter uses. */
    public NetlinkMessage bigEndian(int type, int value) {
        return attribute(type, ByteBuffer.allocate(Integer.BYTES).putInt(value).array());
    }

    /** Returns an integer in native byte order. */
    public static byte[] nativeInt(int value) {
        return ByteBuffer.allocate(Integer.BYTES)
                .order(ByteOrder.nativeOrder())
                .putInt(value)
                .array();
    }

    /** Appends a nested attribute that contains whatever {@code inner} appends. */
    public NetlinkMessage nest(int type, Runnable inner) {
        int start = begin(type);
        inner.run();
        return end(start);
    }

    /** Begins a nested attribute, and returns the argument for {@link #end}. */
    int begin(int type) {
        int start = buffer.position();
        reserve(4).putShort((short) 0).putShort((short) (type | NESTED));
        return start;
    }

    NetlinkMessage end(int start) {
        buffer.putShort(start, (short) (buffer.position() - start));
        return align();
    }

    private NetlinkMessage align() {
        while (buffer.position() % 4 != 0) {
            reserve(1).put((byte) 0);
        }
        return this;
    }

    private ByteBuffer reserve(int bytes) {
        if (buffer.remaining() < bytes) {
            int capacity = Math.max(2 * buffer.capacity(), buffer.position() + bytes);
            buffer =
                    ByteBuffer.allocate(capacity).order(ByteOrder.nativeOrder()).put(buffer.flip());
        }
        return buffer;
    }

    /** Returns the datagram, with consecutive sequence numbers. */
    byte[] finish(int firstSequence) {
        for (int i = 0; i < starts.size(); i++) {
            int start = starts.get(i);
            int end = i + 1 < starts.size() ? starts.get(i + 1) : buffer.position();
            buffer.putInt(start, end - start).putInt(start + SEQUENCE_OFFSET, firstSequence + i);
        }
        return Arrays.copyOf(buffer.array(), buffer.position());
    }
}
