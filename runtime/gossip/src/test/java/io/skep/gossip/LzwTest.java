package io.skep.gossip;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.property.Property;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Map;
import java.util.zip.CRC32;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("parser")
class LzwTest {
    @Test
    void decompressesDockerEngineOutput() {
        assertThat(unpack("000302", 0)).isEmpty();
        assertThat(unpack("00c3081c483020", 10)).asString().isEqualTo("aaaaaaaaaa");
        assertThat(unpack("00d19461c3e60d0881040d222c787060c180", 23))
                .asString()
                .isEqualTo("hello hello hello hello");
    }

    /** The input is long enough to fill and reset the code table many times. */
    @Test
    void resetsFullCodeTable() {
        byte[] text = new byte[100_000];
        int x = 1;
        for (int i = 0; i < text.length; i++) {
            x = x * 1664525 + 1013904223;
            text[i] = (byte) (x >>> 24);
        }
        byte[] packed = compress(text);
        CRC32 checksum = new CRC32();
        checksum.update(packed);
        assertThat(packed).hasSize(136_852);
        assertThat(checksum.getValue()).isEqualTo(0xeaa93934L);
        assertThat(Lzw.decompress(ByteBuffer.wrap(packed), text.length)).isEqualTo(text);
    }

    @Test
    void rejectsDecompressionBomb() {
        byte[] packed = compress(new byte[1 << 20]);
        assertThat(packed).hasSizeLessThan(4000);
        assertThatThrownBy(() -> Lzw.decompress(ByteBuffer.wrap(packed), 1 << 16))
                .isInstanceOf(MalformedMessageException.class)
                .hasMessageContaining("larger than 65536 bytes");
    }

    @Property(tries = 3000)
    void decompressesOrRejectsArbitraryBytes(byte[] packed) {
        try {
            assertThat(Lzw.decompress(ByteBuffer.wrap(packed), 1000)).hasSizeLessThanOrEqualTo(1000);
        } catch (MalformedMessageException e) {
            assertThat(e).hasMessageFindingMatch("^(LZW data|decompressed message) ");
        }
    }

    @Property(tries = 500)
    void roundTrips(byte[] text) {
        assertThat(Lzw.decompress(ByteBuffer.wrap(compress(text)), text.length)).isEqualTo(text);
    }

    private static byte[] unpack(String hex, int bytesMax) {
        return Lzw.decompress(ByteBuffer.wrap(HexFormat.of().parseHex(hex)), bytesMax);
    }

    /** Compresses like Docker Engine. */
    static byte[] compress(byte[] text) {
        Codes out = new Codes();
        Map<Integer, Integer> known = new HashMap<>();
        out.write(256);
        int code = -1;
        for (byte value : text) {
            int next = value & 0xff;
            Integer longer = code < 0 ? Integer.valueOf(next) : known.get(code << 8 | next);
            if (longer != null) {
                code = longer;
                continue;
            }
            out.write(code);
            if (out.define()) {
                known.put(code << 8 | next, out.highest);
            } else {
                known.clear();
            }
            code = next;
        }
        if (code >= 0) {
            out.write(code);
            out.define();
        }
        out.write(257);
        return out.end();
    }

    private static final class Codes {
        private final ByteArrayOutputStream out = new ByteArrayOutputStream();
        private long bits;
        private int bitCount;
        private int width = 9;
        private int highest = 257;

        void write(int code) {
            bits |= (long) code << bitCount;
            bitCount += width;
            while (bitCount >= 8) {
                out.write((int) bits);
                bits >>>= 8;
                bitCount -= 8;
            }
        }

        /** Allocates the next code. If the table is full, resets it and returns false. */
        boolean define() {
            highest++;
            if (highest == 1 << width) {
                width++;
            }
            if (highest < 4095) {
                return true;
            }
            write(256);
            width = 9;
            highest = 257;
            return false;
        }

        byte[] end() {
            if (bitCount > 0) {
                out.write((int) bits);
            }
            return out.toByteArray();
        }
    }
}
