package io.skep.engine.file;

import io.skep.linux.NativeDeflate;
import java.io.IOException;
import java.io.OutputStream;
import java.util.Optional;
import java.util.zip.Deflater;

/**
 * A part of a deflate stream that is compressed independently, and ends on a byte boundary. Incompressible data, such
 * as archives and pictures, is only stored. The object can be reused for a later part. Not thread-safe.
 */
final class DeflateBlock {
    static final int INPUT_BYTES = 256 << 10;

    private static final int LEVEL = 4;
    private static final int WINDOW_BYTES = 32 << 10;
    private static final int OVERHEAD_BYTES_MAX = 1 << 10;
    private static final int SAMPLES = 8;
    private static final int SAMPLE_BYTES = 512;
    private static final double WORTHWHILE_RATIO = 0.95;

    /** The garbage collector waits while zlib works on an array, so each call must be short. */
    private static final int STEP_BYTES = 32 << 10;

    private final byte[] input = new byte[INPUT_BYTES];
    private final byte[] output = new byte[INPUT_BYTES + OVERHEAD_BYTES_MAX];
    private byte[] window = {};
    private int inputBytes;
    private int outputBytes;

    /** Empties this block, and lets it refer to the end of a full one. */
    void startAfter(DeflateBlock previous) {
        if (window.length == 0) {
            window = new byte[WINDOW_BYTES];
        }
        System.arraycopy(previous.input, INPUT_BYTES - WINDOW_BYTES, window, 0, WINDOW_BYTES);
        inputBytes = 0;
    }

    /** Appends as many bytes as fit, and returns their number. */
    int add(byte[] bytes, int offset, int length) {
        int taken = Math.min(length, INPUT_BYTES - inputBytes);
        System.arraycopy(bytes, offset, input, inputBytes, taken);
        inputBytes += taken;
        return taken;
    }

    boolean isFull() {
        return inputBytes == INPUT_BYTES;
    }

    /** Compresses with zlib, unless there is a faster library and the block is full. */
    void compress(Optional<NativeDeflate> faster) {
        boolean shrinks = !isFull() || sampleShrinks(faster);
        if (shrinks && isFull() && faster.isPresent()) {
            outputBytes = faster.get().compress(input, output);
            return;
        }
        try (Deflater deflater = new Deflater(shrinks ? LEVEL : Deflater.NO_COMPRESSION, true)) {
            if (shrinks) {
                deflater.setDictionary(window);
            }
            deflater.setInput(input, 0, inputBytes);
            outputBytes = drain(deflater);
        }
    }

    private boolean sampleShrinks(Optional<NativeDeflate> faster) {
        byte[] sample = new byte[SAMPLES * SAMPLE_BYTES];
        for (int i = 0; i < SAMPLES; i++) {
            System.arraycopy(input, i * (INPUT_BYTES / SAMPLES), sample, i * SAMPLE_BYTES, SAMPLE_BYTES);
        }
        double worthwhile = WORTHWHILE_RATIO * sample.length;
        if (faster.isPresent()) {
            return faster.get().compress(sample, new byte[sample.length + OVERHEAD_BYTES_MAX]) <= worthwhile;
        }
        try (Deflater deflater = new Deflater(Deflater.BEST_SPEED, true)) {
            deflater.setInput(sample);
            return drain(deflater) <= worthwhile;
        }
    }

    /** Compresses all input of a deflater into {@link #output}, and returns the length. */
    private int drain(Deflater deflater) {
        int total = 0;
        while (total < output.length) {
            int space = Math.min(STEP_BYTES, output.length - total);
            int count = deflater.deflate(output, total, space, Deflater.SYNC_FLUSH);
            total += count;
            if (count < space && deflater.needsInput()) {
                return total;
            }
        }
        throw new IllegalStateException("zlib enlarged a block by more than " + OVERHEAD_BYTES_MAX + " bytes");
    }

    void writeTo(OutputStream out) throws IOException {
        out.write(output, 0, outputBytes);
    }
}
