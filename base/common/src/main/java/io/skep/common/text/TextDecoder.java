package io.skep.common.text;

import static java.nio.charset.StandardCharsets.UTF_16BE;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_32BE;
import static java.nio.charset.StandardCharsets.UTF_32LE;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;

/**
 * Decodes the text files that people write: as their byte order mark says, and otherwise as UTF-8. Windows editors put
 * a mark before UTF-8, and PowerShell redirects output as UTF-16.
 */
public final class TextDecoder {
    private TextDecoder() {}

    /** Reads and {@linkplain #decode decodes} a file. */
    public static String read(Path file) throws IOException {
        return decode(file.toString(), Files.readAllBytes(file));
    }

    /**
     * Returns the text without its byte order mark.
     *
     * @param name names the file in the error
     */
    public static String decode(String name, byte[] bytes) throws InvalidTextException {
        Charset charset = charset(bytes);
        ByteBuffer in = ByteBuffer.wrap(bytes);
        String text;
        try {
            text = charset.newDecoder().decode(in).toString();
        } catch (CharacterCodingException _) {
            int line = new String(bytes, 0, in.position(), charset).split("\n", -1).length;
            throw new InvalidTextException(
                    name + " is not " + charset + " text: line " + line + " has an invalid byte");
        }
        if (text.indexOf('\0') >= 0) {
            throw new InvalidTextException(name + " is binary, or UTF-16 without a byte order mark");
        }
        return withoutMark(text);
    }

    /** Returns a text to search in, for a file that may be binary or damaged. Invalid bytes become U+FFFD. */
    public static String searchable(byte[] bytes) {
        return withoutMark(new String(bytes, charset(bytes)));
    }

    /** Returns the encoding that the byte order mark names, or else UTF-8. */
    public static Charset charset(byte[] bytes) {
        String start = HexFormat.of().formatHex(bytes, 0, Math.min(bytes.length, 4));
        if (start.startsWith("fffe")) {
            return start.equals("fffe0000") ? UTF_32LE : UTF_16LE;
        }
        return start.startsWith("feff") ? UTF_16BE : start.equals("0000feff") ? UTF_32BE : UTF_8;
    }

    private static String withoutMark(String text) {
        return text.startsWith("\uFEFF") ? text.substring(1) : text;
    }
}
