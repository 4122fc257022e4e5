package io.skep.linux;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Map;

/** A file that is being made. Its name is looked up once, which is most of what a small file costs. */
public final class NewFile implements AutoCloseable {
    /** So much is copied before it is looked whether that is still wanted. */
    private static final int PIECE_BYTES = 8 << 20;

    private static final MemorySegment SENDFILE = NativeCall.function("sendfile");

    private final int descriptor;

    /** Makes a file where there is nothing, not even a link; fails with EEXIST otherwise. */
    public NewFile(Path path) throws LinuxException {
        descriptor = LinuxFiles.create(path);
    }

    /** Appends bytes. */
    public void write(byte[] bytes) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            MemorySegment left = call.memory(bytes.length).copyFrom(MemorySegment.ofArray(bytes));
            while (left.byteSize() > 0) {
                left = left.asSlice(LinuxPipes.write(descriptor, left));
            }
        }
    }

    /** Appends the next bytes of an open file, within the kernel. */
    public void copy(int from, long bytes) throws IOException {
        try (NativeCall call = new NativeCall()) {
            long left = bytes;
            while (left > 0) {
                if (Thread.currentThread().isInterrupted()) {
                    throw new InterruptedIOException("the copy was given up");
                }
                int copied = call.check(call.call(SENDFILE, descriptor, from, 0, Math.min(left, PIECE_BYTES)), "copy");
                if (copied == 0) {
                    throw new IOException("a file became shorter while it was copied");
                }
                left -= copied;
            }
        }
    }

    /** Sets owner, permission bits, extended attributes and time, after the last bytes. */
    public void describe(long uid, long gid, int mode, Map<String, byte[]> attributes, Instant modified)
            throws LinuxException {
        LinuxFiles.describe(descriptor, uid, gid, mode, attributes, modified);
    }

    @Override
    public void close() throws LinuxException {
        LinuxFiles.close(descriptor);
    }
}
