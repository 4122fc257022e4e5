package io.skep.linux;

import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharsetDecoder;
import java.nio.charset.CoderResult;
import java.nio.charset.CodingErrorAction;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Arrays;

/**
 * Converts file names between bytes and strings without loss. A Linux file name is a byte sequence. Most are UTF-8, but
 * an old archive may contain others. Each byte that is not valid UTF-8 maps to a lone low surrogate, U+DC80 to U+DCFF,
 * which no valid string contains.
 *
 * <p>{@code Path.toString} loses such bytes. {@code Path.toUri} preserves them in every locale.
 */
public final class FileNames {
    private static final int ESCAPE = 0xdc00;
    private static final int ROOT_URI_LENGTH = "file:///".length();
    private static final String PLAIN = "/._-";

    private FileNames() {}

    /** Decodes a file name without loss. */
    public static String decode(byte[] name) {
        if (isAscii(name)) {
            return new String(name, StandardCharsets.US_ASCII);
        }
        CharsetDecoder decoder = StandardCharsets.UTF_8
                .newDecoder()
                .onMalformedInput(CodingErrorAction.REPORT)
                .onUnmappableCharacter(CodingErrorAction.REPORT);
        ByteBuffer in = ByteBuffer.wrap(name);
        CharBuffer out = CharBuffer.allocate(name.length);
        while (true) {
            CoderResult result = decoder.decode(in, out, true);
            if (!result.isError()) {
                return out.flip().toString();
            }
            for (int i = 0; i < result.length(); i++) {
                out.put((char) (ESCAPE | (in.get() & 0xff)));
            }
            decoder.reset();
        }
    }

    private static boolean isAscii(byte[] name) {
        for (byte each : name) {
            if (each < 0) {
                return false;
            }
        }
        return true;
    }

    private static boolean isAscii(String text) {
        for (int at = 0; at < text.length(); at++) {
            if (text.charAt(at) >= 0x80) {
                return false;
            }
        }
        return true;
    }

    /** Returns the bytes of a name. */
    public static byte[] encode(String text) {
        if (isAscii(text)) {
            return text.getBytes(StandardCharsets.ISO_8859_1);
        }
        byte[] bytes = new byte[3 * text.length()];
        int length = 0;
        int plain = 0;
        for (int at = 0; at <= text.length(); at++) {
            boolean escaped = at < text.length() && isEscaped(text, at);
            if (escaped || at == text.length()) {
                byte[] encoded = text.substring(plain, at).getBytes(StandardCharsets.UTF_8);
                System.arraycopy(encoded, 0, bytes, length, encoded.length);
                length += encoded.length;
                plain = at + 1;
            }
            if (escaped) {
                bytes[length++] = (byte) text.charAt(at);
            }
        }
        return Arrays.copyOf(bytes, length);
    }

    private static boolean isEscaped(String text, int at) {
        char each = text.charAt(at);
        return each >= 0xdc80 && each <= 0xdcff && (at == 0 || !Character.isHighSurrogate(text.charAt(at - 1)));
    }

    /** Converts a path to a string without loss. */
    public static String decode(Path path) {
        String text = path.toString();
        if (isAscii(text) && text.indexOf('?') < 0) {
            return text;
        }
        String uri = Path.of("/").resolve(path).toUri().getRawPath();
        int end = uri.endsWith("/") && uri.length() > 1 ? uri.length() - 1 : uri.length();
        byte[] bytes = new byte[end];
        int length = 0;
        for (int at = path.isAbsolute() ? 0 : 1; at < end; at++) {
            if (uri.charAt(at) == '%') {
                bytes[length++] = (byte) Integer.parseInt(uri.substring(at + 1, at + 3), 16);
                at += 2;
            } else {
                bytes[length++] = (byte) uri.charAt(at);
            }
        }
        return decode(Arrays.copyOf(bytes, length));
    }

    /** Converts a string from {@link #decode(Path)} back to a path. */
    public static Path path(String text) {
        if (isAscii(text)) {
            return Path.of(text);
        }
        StringBuilder uri = new StringBuilder("file:///");
        for (byte each : encode(text)) {
            char letter = (char) (each & 0xff);
            if (letter < 0x80 && (Character.isLetterOrDigit(letter) || PLAIN.indexOf(letter) >= 0)) {
                if (letter != '/' || uri.length() > ROOT_URI_LENGTH) {
                    uri.append(letter);
                }
            } else {
                uri.append('%')
                        .append(Character.forDigit(letter >> 4, 16))
                        .append(Character.forDigit(letter & 0xf, 16));
            }
        }
        Path absolute = Path.of(URI.create(uri.toString()));
        return text.startsWith("/") ? absolute : Path.of("/").relativize(absolute);
    }
}
