package io.skep.daemon.adopt;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.UnknownFieldSet;
import io.skep.common.Times;
import io.skep.common.json.JsonView;
import io.skep.http.JsonText;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.Writer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Converts the current file of Docker's log driver {@code local}. Each entry is a protobuf message between two copies
 * of its length. A damaged entry ends the conversion.
 */
final class LocalLogFormat {
    private static final int STREAM = 1;
    private static final int TIME_NANOS = 2;
    private static final int LINE = 3;
    private static final int PARTIAL = 4;
    private static final int ENTRY_BYTES_MAX = 1 << 20;

    private LocalLogFormat() {}

    static void toJson(Path local, Path json) throws IOException {
        try (DataInputStream in = new DataInputStream(new BufferedInputStream(Files.newInputStream(local)));
                Writer out = Files.newBufferedWriter(json)) {
            for (int length = in.readInt(); length >= 0 && length <= ENTRY_BYTES_MAX; length = in.readInt()) {
                UnknownFieldSet entry = UnknownFieldSet.parseFrom(in.readNBytes(length));
                in.skipNBytes(Integer.BYTES);
                Map<String, Object> fields = new LinkedHashMap<>();
                fields.put("log", text(entry, LINE) + (number(entry, PARTIAL) == 0 ? "\n" : ""));
                fields.put("stream", text(entry, STREAM));
                fields.put("time", Times.formatFixedWidth(Instant.EPOCH.plusNanos(number(entry, TIME_NANOS))));
                out.write(JsonText.compact(fields) + "\n");
            }
        } catch (EOFException | InvalidProtocolBufferException _) {
            // The file ends here.
        }
    }

    private static String text(UnknownFieldSet entry, int field) {
        return ByteString.copyFrom(entry.getField(field).getLengthDelimitedList())
                .toStringUtf8();
    }

    private static long number(UnknownFieldSet entry, int field) {
        return entry.getField(field).getVarintList().stream().findFirst().orElse(0L);
    }

    static void fromJson(Path json, Path local) throws IOException {
        try (BufferedReader in = Files.newBufferedReader(json, StandardCharsets.ISO_8859_1);
                DataOutputStream out = new DataOutputStream(new BufferedOutputStream(Files.newOutputStream(local)))) {
            for (String line = in.readLine(); line != null; line = in.readLine()) {
                byte[] entry = encode(line);
                if (entry.length > 0) {
                    out.writeInt(entry.length);
                    out.write(entry);
                    out.writeInt(entry.length);
                }
            }
        }
    }

    /** Returns nothing for a line that a crash has torn. */
    private static byte[] encode(String line) {
        try {
            JsonView entry = JsonView.read(line.getBytes(StandardCharsets.ISO_8859_1));
            String text = entry.text("log");
            boolean partial = !text.endsWith("\n");
            ByteArrayOutputStream bytes = new ByteArrayOutputStream();
            CodedOutputStream out = CodedOutputStream.newInstance(bytes);
            out.writeString(STREAM, entry.text("stream"));
            out.writeInt64(TIME_NANOS, Instant.EPOCH.until(Instant.parse(entry.text("time")), ChronoUnit.NANOS));
            out.writeString(LINE, partial ? text : text.substring(0, text.length() - 1));
            out.writeBool(PARTIAL, partial);
            out.flush();
            return bytes.toByteArray();
        } catch (IOException | DateTimeException _) {
            return new byte[0];
        }
    }
}
