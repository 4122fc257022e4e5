package io.skep.engine.copy;

import com.google.protobuf.Parser;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;

/** Reads what a {@link RecordOutput} wrote. It never waits for more input than the next message. */
final class RecordInput {
    /** Holds a block, or an entry with its extended attributes. */
    static final int MESSAGE_BYTES_MAX = 1 << 20;

    @FunctionalInterface
    private interface Source {
        int read(byte[] bytes, int offset, int length) throws IOException;
    }

    private final Source in;
    private byte[] buffer = new byte[2 * RecordOutput.BUFFER_BYTES];
    private int start;
    private int end;

    RecordInput(InputStream in) {
        this.in = in::read;
    }

    private RecordInput(Source in) {
        this.in = in;
    }

    /** Reads a range of a file, and then one empty message. It does not use the channel's position. */
    static RecordInput of(FileChannel file, long from, long to) {
        return new RecordInput(new Source() {
            private long position = from;

            @Override
            public int read(byte[] bytes, int offset, int length) throws IOException {
                int read = -1;
                if (position < to) {
                    read = file.read(ByteBuffer.wrap(bytes, offset, (int) Math.min(length, to - position)), position);
                } else if (position == to) {
                    bytes[offset] = 0;
                    read = 1;
                }
                if (read < 0) {
                    throw new EOFException("a manifest or journal of the copy is truncated");
                }
                position += read;
                return read;
            }
        });
    }

    <T> T read(Parser<T> parser) throws IOException {
        int length = 0;
        for (int shift = 0; ; shift += 7) {
            require(1);
            byte next = buffer[start++];
            length |= (next & 0x7f) << shift;
            if (length > MESSAGE_BYTES_MAX || (shift == 14 && next < 0)) {
                throw new IOException("a file's metadata exceeds the limit of " + MESSAGE_BYTES_MAX + " bytes");
            } else if (next >= 0) {
                break;
            }
        }
        require(length);
        start += length;
        return parser.parseFrom(buffer, start - length, length);
    }

    /** Copies the next bytes, which must be whole messages, without parsing them. */
    void transfer(long bytes, RecordOutput out) throws IOException {
        long left = bytes;
        while (left > 0) {
            require(1);
            int length = (int) Math.min(left, end - start);
            out.writeRaw(buffer, start, length);
            start += length;
            left -= length;
        }
    }

    private void require(int bytes) throws IOException {
        if (start + bytes > buffer.length) {
            byte[] next = bytes > buffer.length ? new byte[bytes] : buffer;
            System.arraycopy(buffer, start, next, 0, end - start);
            buffer = next;
            end -= start;
            start = 0;
        }
        while (end - start < bytes) {
            int read = in.read(buffer, end, buffer.length - end);
            if (read < 0) {
                throw new EOFException("the other node closed the connection");
            }
            end += read;
        }
    }
}
