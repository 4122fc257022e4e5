package io.skep.linux;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.SymbolLookup;
import java.lang.ref.Cleaner;
import java.lang.ref.Reference;
import java.util.Objects;
import java.util.Optional;

/**
 * Decompresses Zstandard with the host's libzstd. Unlike the Java decoder, it reads skippable frames and large windows,
 * and keeps the window outside the heap.
 */
public final class NativeZstdStream extends InputStream {
    /** 512 MiB, as in dockerd. */
    private static final int WINDOW_LOG_MAX = 29;

    private static final int PARAMETER_WINDOW_LOG_MAX = 100;
    private static final int ERROR_WINDOW_TOO_LARGE = 16;
    private static final int BUFFER_BYTES = 128 << 10;

    /** The fields of ZSTD_inBuffer and ZSTD_outBuffer, each of 64 bits. */
    private static final int DATA = 0;

    private static final int SIZE = 1;
    private static final int POSITION = 2;

    private static final Optional<Functions> LIBRARY = HostLibrary.load("libzstd.so.1", Functions::new);
    private static final Cleaner CLEANER = Cleaner.create();

    private final InputStream in;
    private final Decoder decoder;
    private final Cleaner.Cleanable cleanable;
    private final byte[] compressed = new byte[BUFFER_BYTES];
    private final byte[] plain = new byte[BUFFER_BYTES];
    private int position;
    private int limit;
    private boolean ended;

    private NativeZstdStream(InputStream in, Functions functions) {
        this.in = in;
        this.decoder = new Decoder(functions);
        this.cleanable = CLEANER.register(this, decoder::free);
    }

    /** Returns the decompressed stream, or nothing if the library is not installed. */
    public static Optional<InputStream> open(InputStream in) {
        return LIBRARY.map(functions -> new NativeZstdStream(in, functions));
    }

    @Override
    public int read() throws IOException {
        return fill() ? plain[position++] & 0xff : -1;
    }

    @Override
    public int read(byte[] bytes, int offset, int length) throws IOException {
        Objects.checkFromIndexSize(offset, length, bytes.length);
        if (length == 0) {
            return 0;
        }
        if (!fill()) {
            return -1;
        }
        int count = Math.min(length, limit - position);
        System.arraycopy(plain, position, bytes, offset, count);
        position += count;
        return count;
    }

    private boolean fill() throws IOException {
        try {
            while (position == limit && !ended) {
                if (decoder.needsInput()) {
                    int count = in.read(compressed);
                    if (count < 0) {
                        decoder.requireEndOfFrame();
                        ended = true;
                        cleanable.clean();
                        break;
                    }
                    decoder.accept(compressed, count);
                }
                limit = decoder.decode(plain);
                position = 0;
            }
            return position < limit;
        } finally {
            Reference.reachabilityFence(this);
        }
    }

    @Override
    public void close() throws IOException {
        cleanable.clean();
        in.close();
    }

    private record Functions(
            MemorySegment create,
            MemorySegment free,
            MemorySegment setParameter,
            MemorySegment decompress,
            MemorySegment errorCode,
            MemorySegment errorName) {
        Functions(SymbolLookup library) {
            this(
                    library.findOrThrow("ZSTD_createDCtx"),
                    library.findOrThrow("ZSTD_freeDCtx"),
                    library.findOrThrow("ZSTD_DCtx_setParameter"),
                    library.findOrThrow("ZSTD_decompressStream"),
                    library.findOrThrow("ZSTD_getErrorCode"),
                    library.findOrThrow("ZSTD_getErrorName"));
        }
    }

    /** The native state. Its methods are synchronized because another thread may close the stream. */
    private static final class Decoder {
        private final Functions functions;
        private final Arena arena = Arena.ofShared();
        private final MemorySegment inBytes = arena.allocate(BUFFER_BYTES);
        private final MemorySegment outBytes = arena.allocate(BUFFER_BYTES);
        private final MemorySegment input = arena.allocate(JAVA_LONG, 3);
        private final MemorySegment output = arena.allocate(JAVA_LONG, 3);
        private long context;
        private boolean withinFrame;
        private boolean needsInput = true;

        Decoder(Functions functions) {
            this.functions = functions;
            input.setAtIndex(JAVA_LONG, DATA, inBytes.address());
            output.setAtIndex(JAVA_LONG, DATA, outBytes.address());
            output.setAtIndex(JAVA_LONG, SIZE, BUFFER_BYTES);
            try (NativeCall call = new NativeCall()) {
                context = call.callLong(functions.create());
                if (context != 0) {
                    var _ = call.call(functions.setParameter(), context, PARAMETER_WINDOW_LOG_MAX, WINDOW_LOG_MAX);
                }
            }
        }

        synchronized boolean needsInput() {
            return needsInput;
        }

        synchronized void requireEndOfFrame() throws EOFException {
            if (withinFrame) {
                throw new EOFException("zstd: unexpected EOF");
            }
        }

        synchronized void accept(byte[] bytes, int count) throws IOException {
            requireOpen();
            MemorySegment.copy(bytes, 0, inBytes, JAVA_BYTE, 0, count);
            input.setAtIndex(JAVA_LONG, SIZE, count);
            input.setAtIndex(JAVA_LONG, POSITION, 0);
        }

        /** Returns the number of bytes written, which may be 0. */
        synchronized int decode(byte[] into) throws IOException {
            requireOpen();
            output.setAtIndex(JAVA_LONG, POSITION, 0);
            try (NativeCall call = new NativeCall()) {
                long result = call.callLong(functions.decompress(), context, output.address(), input.address());
                if (result < 0) {
                    throw failure(call, result);
                }
                withinFrame = result > 0;
            }
            int count = (int) output.getAtIndex(JAVA_LONG, POSITION);
            boolean hasMoreOutput = withinFrame && count == BUFFER_BYTES;
            needsInput = !hasMoreOutput && input.getAtIndex(JAVA_LONG, POSITION) == input.getAtIndex(JAVA_LONG, SIZE);
            MemorySegment.copy(outBytes, JAVA_BYTE, 0, into, 0, count);
            return count;
        }

        @SuppressWarnings("restricted") // the launcher enables native access
        private IOException failure(NativeCall call, long result) {
            if (call.call(functions.errorCode(), result) == ERROR_WINDOW_TOO_LARGE) {
                return new IOException(
                        "zstd: the window is larger than 512 MiB; compress with --long=" + WINDOW_LOG_MAX + " or less");
            }
            MemorySegment name = MemorySegment.ofAddress(call.callLong(functions.errorName(), result));
            return new IOException(
                    "zstd: " + name.reinterpret(Integer.MAX_VALUE).getString(0));
        }

        private void requireOpen() throws IOException {
            if (context == 0) {
                throw new IOException("zstd: the stream is closed");
            }
        }

        synchronized void free() {
            try (NativeCall call = new NativeCall()) {
                var _ = call.call(functions.free(), context);
            }
            context = 0;
            arena.close();
        }
    }
}
