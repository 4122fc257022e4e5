package io.skep.engine.log;

import io.skep.common.container.OutputStreamKind;
import io.skep.engine.record.ContainerRecord;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.Locale;

/** Encodes lines in the native protocol of the systemd journal, with Docker's fields. Not thread-safe. */
final class JournaldEncoder implements LogEncoder {
    private static final int FIELD_LENGTH_MAX = 64;

    private final byte[] common;
    private final PartialLineTracker pieces = new PartialLineTracker();

    JournaldEncoder(ContainerRecord container, LogDetails details) {
        ByteArrayOutputStream fields = new ByteArrayOutputStream();
        details.attributes().forEach((name, value) -> {
            String field = fieldName(name);
            if (!field.isEmpty()) {
                field(fields, field, value);
            }
        });
        field(fields, "CONTAINER_ID", LogDetails.shortId(container.getId()));
        field(fields, "CONTAINER_ID_FULL", container.getId());
        field(fields, "CONTAINER_NAME", container.getName());
        field(fields, "CONTAINER_TAG", details.tag());
        field(fields, "IMAGE_NAME", container.getConfig().getImage());
        field(fields, "SYSLOG_IDENTIFIER", details.tag());
        common = fields.toByteArray();
    }

    /** Converts a name to a journal field name: upper-case letters, digits and underscores, starting with a letter. */
    private static String fieldName(String name) {
        String allowed =
                name.toUpperCase(Locale.ROOT).replaceAll("[^A-Z0-9]", "_").replaceFirst("^[_0-9]+", "");
        return allowed.length() > FIELD_LENGTH_MAX ? allowed.substring(0, FIELD_LENGTH_MAX) : allowed;
    }

    @Override
    public byte[] encode(LogLine line) {
        byte[] text = LogEncoder.text(line);
        ByteArrayOutputStream entry = new ByteArrayOutputStream(common.length + text.length + 128);
        entry.writeBytes(common);
        field(entry, "PRIORITY", line.stream() == OutputStreamKind.STDERR ? "3" : "6");
        field(entry, "SYSLOG_TIMESTAMP", line.time().toString());
        PartialLineTracker.Fragment piece = pieces.next(line);
        if (piece != null) {
            if (!piece.last()) {
                field(entry, "CONTAINER_PARTIAL_MESSAGE", "true");
            }
            field(entry, "CONTAINER_PARTIAL_ID", piece.id());
            field(entry, "CONTAINER_PARTIAL_ORDINAL", Integer.toString(piece.ordinal()));
            field(entry, "CONTAINER_PARTIAL_LAST", Boolean.toString(piece.last()));
        }
        field(entry, "MESSAGE", text);
        return entry.toByteArray();
    }

    private static void field(ByteArrayOutputStream entry, String name, String value) {
        field(entry, name, value.getBytes(StandardCharsets.UTF_8));
    }

    /** Writes a field, with a length prefix if the value contains a newline. */
    private static void field(ByteArrayOutputStream entry, String name, byte[] value) {
        entry.writeBytes(name.getBytes(StandardCharsets.US_ASCII));
        boolean lines = false;
        for (byte each : value) {
            lines |= each == '\n';
        }
        if (lines) {
            entry.write('\n');
            entry.writeBytes(ByteBuffer.allocate(Long.BYTES)
                    .order(ByteOrder.LITTLE_ENDIAN)
                    .putLong(value.length)
                    .array());
        } else {
            entry.write('=');
        }
        entry.writeBytes(value);
        entry.write('\n');
    }
}
