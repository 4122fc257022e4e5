package io.skep.engine.log;

import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.LogConfig;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.Map;
import java.util.TreeMap;

/**
 * Encodes each line as a MessagePack event of Fluentd's forward protocol: tag, time and Docker's fields. Not
 * thread-safe.
 */
final class FluentdEncoder implements LogEncoder {
    private static final int FIXED_ARRAY = 0x90;
    private static final int MAP_16 = 0xde;
    private static final int TEXT_32 = 0xdb;
    private static final int UNSIGNED_64 = 0xcf;
    private static final int EXTENSION_OF_8_BYTES = 0xd7;
    private static final int EVENT_TIME = 0;

    private final String tag;
    private final Map<String, String> common;
    private final boolean precise;
    private final PartialLineTracker pieces = new PartialLineTracker();

    FluentdEncoder(ContainerRecord container, LogDetails details) {
        this.tag = details.tag();
        this.common = new TreeMap<>(details.attributes());
        this.common.put("container_id", container.getId());
        this.common.put("container_name", "/" + container.getName());
        this.precise = isPrecise(container.getHostConfig().getLogConfig());
    }

    /** Reads the option fluentd-sub-second-precision. */
    static boolean isPrecise(LogConfig log) {
        return LogEncoder.booleanOption(log, "fluentd-sub-second-precision");
    }

    @Override
    public byte[] encode(LogLine line) {
        byte[] text = LogEncoder.text(line);
        Map<String, String> record = new TreeMap<>(common);
        record.put("source", line.stream().text());
        PartialLineTracker.Fragment piece = pieces.next(line);
        if (piece != null) {
            record.put("partial_message", "true");
            record.put("partial_id", piece.id());
            record.put("partial_ordinal", Integer.toString(piece.ordinal()));
            record.put("partial_last", Boolean.toString(piece.last()));
        }
        ByteArrayOutputStream message = new ByteArrayOutputStream(text.length + 512);
        message.write(FIXED_ARRAY | 4);
        text(message, tag.getBytes(StandardCharsets.UTF_8));
        time(message, line.time());
        map(message, record.size() + 1);
        record.forEach((name, value) -> {
            text(message, name.getBytes(StandardCharsets.UTF_8));
            text(message, value.getBytes(StandardCharsets.UTF_8));
        });
        text(message, "log".getBytes(StandardCharsets.UTF_8));
        text(message, text);
        map(message, 0);
        return message.toByteArray();
    }

    private void time(ByteArrayOutputStream message, Instant time) {
        ByteBuffer bytes = ByteBuffer.allocate(Long.BYTES);
        if (precise) {
            message.write(EXTENSION_OF_8_BYTES);
            message.write(EVENT_TIME);
            bytes.putInt((int) time.getEpochSecond()).putInt(time.getNano());
        } else {
            message.write(UNSIGNED_64);
            bytes.putLong(time.getEpochSecond());
        }
        message.writeBytes(bytes.array());
    }

    private static void map(ByteArrayOutputStream message, int size) {
        message.write(MAP_16);
        message.write(size >> 8);
        message.write(size);
    }

    private static void text(ByteArrayOutputStream message, byte[] text) {
        message.write(TEXT_32);
        message.writeBytes(
                ByteBuffer.allocate(Integer.BYTES).putInt(text.length).array());
        message.writeBytes(text);
    }
}
