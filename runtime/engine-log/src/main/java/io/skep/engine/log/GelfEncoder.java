package io.skep.engine.log;

import io.avaje.json.stream.BytesJsonWriter;
import io.avaje.json.stream.JsonStream;
import io.skep.common.EngineException;
import io.skep.common.Times;
import io.skep.common.container.OutputStreamKind;
import io.skep.engine.record.Config;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.LogConfig;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import java.util.zip.DeflaterOutputStream;
import java.util.zip.GZIPOutputStream;
import org.jspecify.annotations.Nullable;

/**
 * Encodes lines in the Graylog Extended Log Format (GELF 1.1) with Docker's fields: compressed for UDP, NUL-terminated
 * for TCP.
 */
final class GelfEncoder implements LogEncoder {
    private static final JsonStream STREAM = JsonStream.builder().build();
    private static final int SEVERITY_ERROR = 3;
    private static final int SEVERITY_INFORMATIONAL = 6;

    /** A datagram size that is safe on any network path, including the chunk header. */
    private static final int PACKET_BYTES_MAX = 1420;

    private static final int CHUNK_HEAD_BYTES = 12;
    private static final short CHUNK_MAGIC = 0x1e0f;
    private static final int CHUNKS_MAX = 128;

    /** The compression of UDP messages. */
    enum CompressionType {
        GZIP,
        ZLIB,
        NONE
    }

    private final String hostname;
    private final Map<String, String> fields = new LinkedHashMap<>();
    private final boolean stream;
    private final CompressionType compressionType;
    private final int level;

    /** @param stream true for TCP, false for UDP */
    GelfEncoder(ContainerRecord container, LogDetails details, String hostname, boolean stream) {
        this.hostname = hostname;
        this.stream = stream;
        LogConfig log = container.getHostConfig().getLogConfig();
        this.compressionType = compressionType(log);
        this.level = level(log);
        Config config = container.getConfig();
        List<String> command = new ArrayList<>(config.getEntrypointList());
        command.addAll(config.getCmdList());
        fields.put("_command", String.join(" ", command));
        fields.put("_container_id", container.getId());
        fields.put("_container_name", container.getName());
        fields.put("_created", Times.of(container.getCreated()).toString());
        fields.put("_image_id", container.getImageId());
        fields.put("_image_name", config.getImage());
        fields.put("_tag", details.tag());
        details.attributes().forEach((name, value) -> fields.put(name.startsWith("_") ? name : "_" + name, value));
    }

    /** Reads the option gelf-compression-type. */
    static CompressionType compressionType(LogConfig log) {
        String text = log.getConfigOrDefault("gelf-compression-type", "");
        return switch (text) {
            case "", "gzip" -> CompressionType.GZIP;
            case "zlib" -> CompressionType.ZLIB;
            case "none" -> CompressionType.NONE;
            default ->
                throw EngineException.invalid(
                        "gelf: invalid compression type \"" + text + "\": expected gzip, zlib or none");
        };
    }

    /** Reads the option gelf-compression-level. */
    static int level(LogConfig log) {
        String text = log.getConfigOrDefault("gelf-compression-level", "1");
        if (!text.matches("-1|[0-9]")) {
            throw EngineException.invalid("gelf: invalid compression level \"" + text + "\": expected -1 to 9");
        }
        return Integer.parseInt(text);
    }

    @Override
    public byte @Nullable [] encode(LogLine line) {
        byte[] text = LogEncoder.text(line);
        if (text.length == 0) {
            return null;
        }
        BytesJsonWriter writer = STREAM.bufferedWriterAsBytes();
        writer.beginObject();
        writer.name("version");
        writer.value("1.1");
        writer.name("host");
        writer.value(hostname);
        writer.name("short_message");
        writer.value(new String(text, StandardCharsets.UTF_8));
        writer.name("timestamp");
        writer.value(BigDecimal.valueOf(line.time().toEpochMilli(), 3));
        writer.name("level");
        writer.value(line.stream() == OutputStreamKind.STDERR ? SEVERITY_ERROR : SEVERITY_INFORMATIONAL);
        fields.forEach((name, value) -> {
            writer.name(name);
            writer.value(value);
        });
        writer.endObject();
        return finish(writer.result());
    }

    private byte[] finish(byte[] json) {
        ByteArrayOutputStream message = new ByteArrayOutputStream(json.length + 1);
        if (stream) {
            message.writeBytes(json);
            message.write(0);
            return message.toByteArray();
        }
        try (OutputStream packed = switch (compressionType) {
            case NONE -> message;
            case ZLIB -> new Zlib(message, level);
            case GZIP -> new Gzip(message, level);
        }) {
            packed.write(json);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return message.toByteArray();
    }

    /** Splits a message into GELF chunks, truncating it at the chunk limit. */
    static List<byte[]> packets(byte[] message) {
        if (message.length <= PACKET_BYTES_MAX) {
            return List.of(message);
        }
        int chunkBytes = PACKET_BYTES_MAX - CHUNK_HEAD_BYTES;
        int count = Math.min((message.length + chunkBytes - 1) / chunkBytes, CHUNKS_MAX);
        long id = ThreadLocalRandom.current().nextLong();
        List<byte[]> packets = new ArrayList<>(count);
        for (int i = 0; i < count; i++) {
            int from = i * chunkBytes;
            int length = Math.min(chunkBytes, message.length - from);
            packets.add(ByteBuffer.allocate(CHUNK_HEAD_BYTES + length)
                    .putShort(CHUNK_MAGIC)
                    .putLong(id)
                    .put((byte) i)
                    .put((byte) count)
                    .put(message, from, length)
                    .array());
        }
        return packets;
    }

    /** A gzip stream with a compression level, which the JDK's class does not expose. */
    private static final class Gzip extends GZIPOutputStream {
        Gzip(OutputStream out, int level) throws IOException {
            super(out);
            def.setLevel(level);
        }
    }

    /** A zlib stream with a compression level. It owns its deflater, so closing it frees the native memory. */
    private static final class Zlib extends DeflaterOutputStream {
        Zlib(OutputStream out, int level) {
            super(out);
            def.setLevel(level);
        }
    }
}
