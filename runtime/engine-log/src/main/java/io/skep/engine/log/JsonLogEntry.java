package io.skep.engine.log;

import com.google.protobuf.ByteString;
import io.skep.common.container.OutputStreamKind;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.LocalDate;
import java.util.HexFormat;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Encodes and decodes one log line as JSON, exactly as Docker's json-file driver writes it.
 *
 * <p>The decoder handles only what {@link #encode} writes, which makes it ten times as fast as a general JSON and
 * timestamp parser. Not thread-safe.
 */
final class JsonLogEntry {
    private static final byte[] TEXT = ascii("{\"log\":\"");
    private static final byte[] STREAM = ascii("\",\"stream\":\"");
    private static final byte[] ATTRIBUTES = ascii("\",\"attrs\":{\"");
    private static final byte[] VALUE = ascii("\":\"");
    private static final byte[] NEXT = ascii("\",\"");
    private static final byte[] TIME = ascii("\",\"time\":\"");
    private static final byte[] TIME_AFTER_ATTRIBUTES = ascii("\"},\"time\":\"");
    private static final byte[] END = ascii("\"}");

    private static final byte[] STANDARD_ERROR = ascii(OutputStreamKind.STDERR.text());
    private static final byte[] STANDARD_OUTPUT = ascii(OutputStreamKind.STDOUT.text());
    private static final int NANOS_DIGITS = 9;

    /** Indexed by character. Precomputed, because colored and binary output is full of control characters. */
    private static final byte[][] ESCAPES = IntStream.rangeClosed(0, '\\')
            .mapToObj(JsonLogEntry::escapeSequence)
            .toArray(byte[][]::new);

    private final byte[] bytes;
    private final int end;
    private int at;

    private JsonLogEntry(byte[] bytes, int from, int to) {
        this.bytes = bytes;
        this.at = from;
        this.end = to;
    }

    private static byte[] ascii(String text) {
        return text.getBytes(StandardCharsets.US_ASCII);
    }

    // ---- writing

    /** @param rest the {@link #suffix} for the line's timestamp */
    static void encode(LogLine line, byte[] rest, ByteArrayOutputStream out) {
        out.writeBytes(TEXT);
        escape(line.text().toByteArray(), out);
        out.writeBytes(STREAM);
        out.writeBytes(line.stream() == OutputStreamKind.STDERR ? STANDARD_ERROR : STANDARD_OUTPUT);
        out.writeBytes(rest);
    }

    /** Encodes the attributes and timestamp. A batch shares the result, which costs more to encode than a line. */
    static byte[] suffix(Map<String, String> attributes, Instant time) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        byte[] separator = ATTRIBUTES;
        for (Map.Entry<String, String> each : new TreeMap<>(attributes).entrySet()) {
            out.writeBytes(separator);
            escape(each.getKey().getBytes(StandardCharsets.UTF_8), out);
            out.writeBytes(VALUE);
            escape(each.getValue().getBytes(StandardCharsets.UTF_8), out);
            separator = NEXT;
        }
        out.writeBytes(attributes.isEmpty() ? TIME : TIME_AFTER_ATTRIBUTES);
        out.writeBytes(ascii(time.toString()));
        out.writeBytes(END);
        out.write('\n');
        return out.toByteArray();
    }

    /** Writes the contents of a JSON string; invalid UTF-8 becomes the replacement character. */
    private static void escape(byte[] text, ByteArrayOutputStream out) {
        byte[] valid = text;
        for (byte each : text) {
            if (each < 0) {
                valid = new String(text, StandardCharsets.UTF_8).getBytes(StandardCharsets.UTF_8);
                break;
            }
        }
        int plain = 0;
        for (int i = 0; i < valid.length; i++) {
            byte each = valid[i];
            if (each < 0 || (each >= ' ' && each != '"' && each != '\\')) {
                continue;
            }
            if (i > plain) {
                out.write(valid, plain, i - plain);
            }
            plain = i + 1;
            out.writeBytes(ESCAPES[each]);
        }
        out.write(valid, plain, valid.length - plain);
    }

    private static byte[] escapeSequence(int character) {
        return ascii(
                switch (character) {
                    case '"' -> "\\\"";
                    case '\\' -> "\\\\";
                    case '\n' -> "\\n";
                    case '\r' -> "\\r";
                    case '\t' -> "\\t";
                    default -> "\\u" + HexFormat.of().toHexDigits((char) character);
                });
    }

    // ---- reading

    /**
     * Decodes an entry, or returns null if it is corrupt. Modifies {@code bytes}, because strings are unescaped in
     * place.
     */
    static @Nullable LogLine decode(byte[] bytes, int from, int to) {
        try {
            return new JsonLogEntry(bytes, from, to).line();
        } catch (IllegalArgumentException | DateTimeException e) {
            return null;
        }
    }

    private LogLine line() {
        require(TEXT);
        ByteString text = text();
        require(STREAM);
        OutputStreamKind stream = isNext(STANDARD_ERROR) ? OutputStreamKind.STDERR : OutputStreamKind.STDOUT;
        require(stream == OutputStreamKind.STDERR ? STANDARD_ERROR : STANDARD_OUTPUT);
        Map<String, String> attributes = Map.of();
        byte[] time = TIME;
        if (isNext(ATTRIBUTES)) {
            attributes = new TreeMap<>();
            byte[] separator = ATTRIBUTES;
            while (isNext(separator)) {
                require(separator);
                String name = text().toStringUtf8();
                require(VALUE);
                attributes.put(name, text().toStringUtf8());
                separator = NEXT;
            }
            time = TIME_AFTER_ATTRIBUTES;
        }
        require(time);
        Instant written = time();
        require(END);
        return new LogLine(stream, written, text, attributes);
    }

    private boolean isNext(byte[] wanted) {
        if (end - at < wanted.length) {
            return false;
        }
        for (int i = 0; i < wanted.length; i++) {
            if (bytes[at + i] != wanted[i]) {
                return false;
            }
        }
        return true;
    }

    private void require(byte[] wanted) {
        if (!isNext(wanted)) {
            throw new IllegalArgumentException("damaged");
        }
        at += wanted.length;
    }

    private byte next() {
        if (at == end) {
            throw new IllegalArgumentException("truncated entry");
        }
        return bytes[at++];
    }

    /** Reads and unescapes a string up to its closing quote. */
    private ByteString text() {
        int begin = at;
        int from = at;
        int to = at;
        // Avoids next(): this is the hot loop, and the JIT compiler does not optimize the call well.
        while (from < end && bytes[from] != '"') {
            byte each = bytes[from++];
            if (each == '\\') {
                at = from;
                each = escaped();
                from = at;
            }
            bytes[to++] = each;
        }
        at = from;
        return ByteString.copyFrom(bytes, begin, to - begin);
    }

    private byte escaped() {
        byte each = next();
        return switch (each) {
            case '"', '\\' -> each;
            case 'n' -> '\n';
            case 'r' -> '\r';
            case 't' -> '\t';
            case 'u' -> {
                int code = 0;
                for (int i = 0; i < 4; i++) {
                    code = code * 16 + HexFormat.fromHexDigit(next());
                }
                if (code > Byte.MAX_VALUE) {
                    throw new IllegalArgumentException("escaped character is not ASCII");
                }
                yield (byte) code;
            }
            default -> throw new IllegalArgumentException("invalid escape sequence");
        };
    }

    private Instant time() {
        long days = LocalDate.of(number(4), number(2), number(2)).toEpochDay();
        long seconds = ((days * 24 + number(2)) * 60 + number(2)) * 60 + number(2);
        int nanos = 0;
        if (bytes[at - 1] == '.') {
            int digits = 0;
            for (byte each = next(); each != 'Z'; each = next()) {
                nanos = nanos * 10 + digit(each);
                digits++;
            }
            for (; digits < NANOS_DIGITS; digits++) {
                nanos *= 10;
            }
        }
        return Instant.ofEpochSecond(seconds, nanos);
    }

    /** Reads a fixed-width number and skips the separator after it. */
    private int number(int digits) {
        int number = 0;
        for (int i = 0; i < digits; i++) {
            number = number * 10 + digit(next());
        }
        next();
        return number;
    }

    private static int digit(byte each) {
        if (each < '0' || each > '9') {
            throw new IllegalArgumentException("expected a digit");
        }
        return each - '0';
    }
}
