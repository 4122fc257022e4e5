package io.skep.linux;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.lang.foreign.ValueLayout.JAVA_SHORT;

import java.lang.foreign.MemorySegment;
import java.util.Optional;

/**
 * Deflate compression from the host's ISA-L library. It is several times as fast as zlib, but its output is a little
 * larger, and depends on the CPU. Thread-safe.
 */
public final class NativeDeflate {
    // The public fields of struct isal_zstream, from igzip_lib.h.
    private static final int NEXT_IN = 0;
    private static final int AVAIL_IN = 8;
    private static final int NEXT_OUT = 16;
    private static final int AVAIL_OUT = 24;
    private static final int TOTAL_OUT = 28;
    private static final int LEVEL = 40;
    private static final int FLUSH = 58;

    /** Larger than the struct, which has 81 KiB. */
    private static final int STREAM_BYTES = 96 << 10;

    private static final short FULL_FLUSH = 2;

    /** The highest level that needs no memory besides the struct. */
    private static final int DYNAMIC_CODES = 1;

    private static final Optional<NativeDeflate> LIBRARY = HostLibrary.load(
            "libisal.so.2",
            library -> new NativeDeflate(
                    library.findOrThrow("isal_deflate_stateless_init"), library.findOrThrow("isal_deflate_stateless")));

    private final MemorySegment init;
    private final MemorySegment deflate;

    private NativeDeflate(MemorySegment init, MemorySegment deflate) {
        this.init = init;
        this.deflate = deflate;
    }

    /** Returns the compressor, or empty if ISA-L is not installed. */
    public static Optional<NativeDeflate> find() {
        return LIBRARY;
    }

    /**
     * Compresses all input into deflate blocks that end on a byte boundary, none of them final, and returns their
     * length.
     *
     * @param output needs 5 bytes more than the input for each 65,535 bytes or part of them
     */
    public int compress(byte[] input, byte[] output) {
        try (NativeCall call = new NativeCall()) {
            MemorySegment stream = call.allocate(STREAM_BYTES);
            MemorySegment compressed = call.allocate(output.length);
            var _ = call.call(init, stream.address());
            stream.set(JAVA_LONG, NEXT_IN, call.pointer(input));
            stream.set(JAVA_INT, AVAIL_IN, input.length);
            stream.set(JAVA_LONG, NEXT_OUT, compressed.address());
            stream.set(JAVA_INT, AVAIL_OUT, output.length);
            stream.set(JAVA_INT, LEVEL, DYNAMIC_CODES);
            stream.set(JAVA_SHORT, FLUSH, FULL_FLUSH);
            int status = call.call(deflate, stream.address());
            if (status != 0) {
                throw new IllegalStateException("ISA-L failed to compress " + input.length + " bytes: error " + status);
            }
            int length = stream.get(JAVA_INT, TOTAL_OUT);
            MemorySegment.copy(compressed, JAVA_BYTE, 0, output, 0, length);
            return length;
        }
    }
}
