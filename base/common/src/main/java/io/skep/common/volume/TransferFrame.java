package io.skep.common.volume;

import java.io.DataInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;

/**
 * A message from a node to the client during the import or export of a volume: a type byte, a length of four bytes and
 * the payload. Frames let an error interrupt the data.
 */
@SuppressWarnings("ArrayRecordComponent")
public record TransferFrame(char type, byte[] payload) {
    /** A piece of the copy protocol's stream. */
    public static final char DATA = 'D';

    /** A line of text. */
    public static final char PROGRESS = 'P';

    public static final char WARNING = 'W';

    /** Ends a transfer that failed. */
    public static final char ERROR = 'E';

    /** Ends a transfer that succeeded. After an import, it has the query string of the request that commits it. */
    public static final char DONE = 'Z';

    public static final int PAYLOAD_BYTES_MAX = 1 << 20;

    public static TransferFrame of(char type, String text) {
        return new TransferFrame(type, text.getBytes(StandardCharsets.UTF_8));
    }

    public static TransferFrame read(DataInputStream in) throws IOException {
        char type = (char) in.readUnsignedByte();
        int length = in.readInt();
        if (length < 0 || length > PAYLOAD_BYTES_MAX) {
            throw new IOException("invalid frame length " + length);
        }
        byte[] payload = new byte[length];
        in.readFully(payload);
        return new TransferFrame(type, payload);
    }

    public String text() {
        return new String(payload, StandardCharsets.UTF_8);
    }

    public byte[] encode() {
        return ByteBuffer.allocate(1 + Integer.BYTES + payload.length)
                .put((byte) type)
                .putInt(payload.length)
                .put(payload)
                .array();
    }
}
