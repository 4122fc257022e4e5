package io.skep.gossip;

import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;

/**
 * Decompresses messages from Docker Engines: LZW as in GIF, least significant bit first, with codes of 9 to 12 bits.
 * There is no compressor, because Docker Engines accept uncompressed messages.
 */
final class Lzw {
    private static final int CLEAR = 256;
    private static final int END = 257;
    private static final int WIDTH_MAX = 12;

    private Lzw() {}

    static byte[] decompress(ByteBuffer in, int bytesMax) {
        short[] prefixes = new short[1 << WIDTH_MAX];
        byte[] suffixes = new byte[1 << WIDTH_MAX];
        byte[] text = new byte[1 << WIDTH_MAX];
        ByteArrayOutputStream out = new ByteArrayOutputStream(Math.min(bytesMax, 2 * in.remaining()));
        int bits = 0;
        int bitCount = 0;
        int width = 9;
        int highest = END;
        int last = -1;
        while (true) {
            while (bitCount < width) {
                if (!in.hasRemaining()) {
                    throw new MalformedMessageException("LZW data is truncated");
                }
                bits |= (in.get() & 0xff) << bitCount;
                bitCount += 8;
            }
            int code = bits & ((1 << width) - 1);
            bits >>>= width;
            bitCount -= width;
            if (code == END) {
                return out.toByteArray();
            }
            if (code == CLEAR) {
                width = 9;
                highest = END;
                last = -1;
                continue;
            }
            if (code > highest) {
                throw new MalformedMessageException("LZW data contains an undefined code");
            }
            // A code that this step itself defines expands to the previous string plus its first byte.
            boolean own = code == highest && last >= 0;
            int start = text.length;
            int at = code;
            if (own) {
                start--;
                at = last;
            }
            while (at > END) {
                text[--start] = suffixes[at];
                at = prefixes[at];
            }
            text[--start] = (byte) at;
            if (own) {
                text[text.length - 1] = (byte) at;
            }
            if (out.size() + text.length - start > bytesMax) {
                throw new MalformedMessageException("decompressed message is larger than " + bytesMax + " bytes");
            }
            out.write(text, start, text.length - start);
            if (last >= 0) {
                prefixes[highest] = (short) last;
                suffixes[highest] = (byte) at;
            }
            last = code;
            highest++;
            if (highest == 1 << width) {
                if (width == WIDTH_MAX) {
                    // The table is full: no codes are defined until the next clear code.
                    last = -1;
                    highest--;
                } else {
                    width++;
                }
            }
        }
    }
}
