package io.skep.builder.dockerfile;

import io.skep.linux.FileNames;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.util.Optional;

/**
 * Decodes a Dockerfile or .dockerignore: UTF-8, or UTF-16 and UTF-32 as Windows tools write them.
 *
 * <p>Bytes that are not UTF-8 are harmless in a comment, so decoding keeps them, as {@link FileNames} does, and the
 * parsers reject them wherever they would change the build.
 */
public final class SourceText {
    private static final char ESCAPE_FIRST = 0xdc80;
    private static final char ESCAPE_LAST = 0xdcff;

    private SourceText() {}

    /**
     * Returns the text without its byte order mark.
     *
     * @throws DockerfileException when a UTF-16 or UTF-32 file is damaged
     */
    public static String decode(String name, byte[] bytes) {
        Charset charset = charset(bytes);
        String text;
        try {
            text = charset.equals(StandardCharsets.UTF_8)
                    ? FileNames.decode(bytes)
                    : charset.newDecoder().decode(ByteBuffer.wrap(bytes)).toString();
        } catch (CharacterCodingException e) {
            throw new DockerfileException(
                    "failed to read " + name + ": it starts as " + charset + " but is not valid in that encoding; save"
                            + " it as UTF-8",
                    LineRange.NONE);
        }
        return text.startsWith("\uFEFF") ? text.substring(1) : text;
    }

    /** Returns the encoding, by the byte order mark or else by the zero bytes of the first character. */
    public static Charset charset(byte[] bytes) {
        if (bytes.length < 2) {
            return StandardCharsets.UTF_8;
        }
        int first = Short.toUnsignedInt(ByteBuffer.wrap(bytes).getShort(0));
        boolean secondIsZero = bytes.length >= 4 && bytes[2] == 0 && bytes[3] == 0;
        if (first == 0) {
            return StandardCharsets.UTF_32BE;
        }
        if (first == 0xfeff || bytes[0] == 0) {
            return StandardCharsets.UTF_16BE;
        }
        if (first == 0xfffe || bytes[1] == 0) {
            return secondIsZero ? StandardCharsets.UTF_32LE : StandardCharsets.UTF_16LE;
        }
        return StandardCharsets.UTF_8;
    }

    /** Returns why a part of a decoded text cannot be used, or nothing if it can. */
    static Optional<String> encodingError(String text) {
        if (text.indexOf(0) >= 0) {
            // As when PowerShell's >> appends to a UTF-8 file.
            return Optional.of("found a NUL character, so part of the file is probably UTF-16; save it as UTF-8");
        }
        return text.codePoints()
                .filter(each -> each >= ESCAPE_FIRST && each <= ESCAPE_LAST)
                .mapToObj(each -> "byte 0x%02X is not valid UTF-8, so the file is probably Latin-1 (ISO-8859-1) or"
                                .formatted(each & 0xff)
                        + " Windows-1252; save it as UTF-8, for example with iconv -f WINDOWS-1252 -t UTF-8")
                .findFirst();
    }
}
