package io.skep.network.service;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/** Builds a batch of netfilter netlink messages. Each has a header and possibly nested attributes. */
final class NetfilterRequest {
    static final int REQUEST = 1;
    static final int ACKNOWLEDGE = 4;
    static final int DUMP = 0x300;
    static final int CREATE = 0x400;
    static final int APPEND = 0x800;

    static final int IPV4 = 2;
    static final int IPV6 = 10;

    private static final int BYTES_FIRST = 4096;
    static final int NESTED = 0x8000;

    private ByteBuffer buffer = ByteBuffer.allocate(BYTES_FIRST).order(ByteOrder.nativeOrder());
    private int start;
    private int messages;

    /**
     * Appends a message header.
     *
     * @param resource the resource id, which batch begin and end messages need; otherwise 0
     */
    NetfilterRequest message(int type, int flags, int family, int resource) {
        ensureCapacity(20);
        start = buffer.position();
        buffer.putInt(0)
                .putShort((short) type)
                .putShort((short) (REQUEST | flags))
                .putInt(++messages)
                .putInt(0)
                .put((byte) family)
                .put((byte) 0)
                .put((byte) (resource >> 8))
                .put((byte) resource);
        return length();
    }

    NetfilterRequest bytes(int type, byte[] value) {
        ensureCapacity(value.length + 8);
        buffer.putShort((short) (4 + value.length)).putShort((short) type).put(value);
        while (buffer.position() % 4 != 0) {
            buffer.put((byte) 0);
        }
        return length();
    }

    /** Appends a number, as all of netfilter's are: the most significant byte first. */
    NetfilterRequest number(int type, int value) {
        return bytes(type, new byte[] {(byte) (value >> 24), (byte) (value >> 16), (byte) (value >> 8), (byte) value});
    }

    /** Returns an integer in native byte order, as the kernel generates some values. */
    static byte[] nativeInt(int value) {
        return ByteBuffer.allocate(Integer.BYTES)
                .order(ByteOrder.nativeOrder())
                .putInt(value)
                .array();
    }

    NetfilterRequest text(int type, String value) {
        return bytes(type, (value + "\0").getBytes(StandardCharsets.UTF_8));
    }

    /** Appends a nested attribute that contains whatever {@code inner} appends. */
    NetfilterRequest nest(int type, Runnable inner) {
        ensureCapacity(4);
        int at = buffer.position();
        buffer.putShort((short) 0).putShort((short) (type | NESTED));
        inner.run();
        buffer.putShort(at, (short) (buffer.position() - at));
        return length();
    }

    private NetfilterRequest length() {
        buffer.putInt(start, buffer.position() - start);
        return this;
    }

    private void ensureCapacity(int bytes) {
        if (buffer.remaining() < bytes) {
            int enough = Math.max(2 * buffer.capacity(), buffer.position() + bytes);
            buffer = ByteBuffer.allocate(enough).order(ByteOrder.nativeOrder()).put(buffer.flip());
        }
    }

    /** Returns the number of messages. Their sequence numbers start at 1. */
    int messages() {
        return messages;
    }

    /** Requests an acknowledgment of the last message. */
    void acknowledge() {
        buffer.putShort(start + 6, (short) (buffer.getShort(start + 6) | ACKNOWLEDGE));
    }

    byte[] toBytes() {
        return Arrays.copyOf(buffer.array(), buffer.position());
    }
}
