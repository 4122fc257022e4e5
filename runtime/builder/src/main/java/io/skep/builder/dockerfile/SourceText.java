package io.skep.builder.dockerfile;

import io.skep.common.text.InvalidTextException;
import io.skep.common.text.TextDecoder;
import io.skep.linux.FileNames;
import java.nio.charset.StandardCharsets;
import java.util.Optional;

/**
 * Decodes a Dockerfile or .dockerignore.
 *
 * <p>Docker reads them as bytes, so comments in other encodings than UTF-8 exist. Decoding keeps such bytes, as
 * {@link FileNames} does, and the parsers reject them wherever they would change the build.
 */
public final class SourceText {
    private static final char ESCAPE_FIRST = 0xdc80;
    private static final char ESCAPE_LAST = 0xdcff;

    private SourceText() {}

    /** Returns the text without its byte order mark. */
    public static String decode(String name, byte[] bytes) {
        if (TextDecoder.charset(bytes).equals(StandardCharsets.UTF_8)) {
            return FileNames.decode(bytes).replaceFirst("^\uFEFF", "");
        }
        try {
            return TextDecoder.decode(name, bytes);
        } catch (InvalidTextException e) {
            throw new DockerfileException(String.valueOf(e.getMessage()), LineRange.NONE);
        }
    }

    /** Returns why a part of a decoded text cannot be used, or nothing if it can. */
    static Optional<String> encodingError(String text) {
        if (text.indexOf(0) >= 0) {
            // As when PowerShell's >> appends to a UTF-8 file.
            return Optional.of(
                    "found a NUL character, so the file or a part of it is probably UTF-16; save it as UTF-8");
        }
        return text.codePoints()
                .filter(each -> each >= ESCAPE_FIRST && each <= ESCAPE_LAST)
                .mapToObj(each -> "byte 0x%02X is not valid UTF-8, so the file is probably Latin-1 (ISO-8859-1) or"
                                .formatted(each & 0xff)
                        + " Windows-1252; save it as UTF-8, for example with iconv -f WINDOWS-1252 -t UTF-8")
                .findFirst();
    }
}
