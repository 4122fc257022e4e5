package io.skep.engine.copy;

import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.MessageLite;
import java.io.IOException;
import java.io.OutputStream;

/** Writes length-delimited Protocol Buffers messages to a stream, through a buffer. */
final class RecordOutput {
    static final int BUFFER_BYTES = 128 << 10;

    private final OutputStream out;
    private final CodedOutputStream coded;
    private long writtenBytes;

    RecordOutput(OutputStream out) {
        this.out = out;
        this.coded = CodedOutputStream.newInstance(out, BUFFER_BYTES);
    }

    void write(MessageLite message) throws IOException {
        coded.writeMessageNoTag(message);
        writtenBytes += CodedOutputStream.computeMessageSizeNoTag(message);
    }

    void writeRaw(byte[] bytes, int offset, int length) throws IOException {
        coded.writeRawBytes(bytes, offset, length);
        writtenBytes += length;
    }

    long writtenBytes() {
        return writtenBytes;
    }

    void flush() throws IOException {
        coded.flush();
        out.flush();
    }
}
