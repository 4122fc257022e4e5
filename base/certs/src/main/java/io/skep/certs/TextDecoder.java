package io.skep.certs;

import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;

/**
 * Decodes a text file as UTF-8, or as its byte order mark indicates. Windows editors put a mark before UTF-8, and
 * PowerShell redirects output as UTF-16.
 */
public final class TextDecoder {
    private static final char MARK = '\uFEFF';

    private TextDecoder() {}

    /**
     * Returns the text without its byte order mark.
     *
     * @throws CharacterCodingException if the bytes are invalid in the detected encoding
     */
    public static String decode(byte[] bytes) throws CharacterCodingException {
        String text = charset(bytes).newDecoder().decode(ByteBuffer.wrap(bytes)).toString();
        return text.isEmpty() || text.charAt(0) != MARK ? text : text.substring(1);
    }

    /** Returns whether the bytes start with a UTF-16 byte order mark. */
    public static boolean isUtf16(byte[] bytes) {
        return !charset(bytes).equals(StandardCharsets.UTF_8);
    }

    private static Charset charset(byte[] bytes) {
        int first = bytes.length < 2 ? 0 : ((bytes[0] & 0xff) << 8) | (bytes[1] & 0xff);
        return switch (first) {
            case 0xfffe -> StandardCharsets.UTF_16LE;
            case 0xfeff -> StandardCharsets.UTF_16BE;
            default -> StandardCharsets.UTF_8;
        };
    }
}
