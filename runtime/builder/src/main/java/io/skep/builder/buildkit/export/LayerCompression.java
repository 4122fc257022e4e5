package io.skep.builder.buildkit.export;

import io.airlift.compress.v3.zstd.ZstdNativeCompressor;
import io.airlift.compress.v3.zstd.ZstdOutputStream;
import io.skep.common.image.MediaTypes;
import io.skep.containerd.LayerStore;
import io.skep.engine.workspace.BuildContents;
import io.skep.image.Compression;
import io.skep.image.oci.ContentDescriptor;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.Map;
import java.util.OptionalInt;
import java.util.Set;
import java.util.zip.GZIPOutputStream;

/**
 * The layer compression settings of an output.
 *
 * @param force whether the layers of base images are recompressed too
 */
record LayerCompression(Compression type, OptionalInt level, boolean force) {
    private static final String TYPE = "compression";
    private static final String LEVEL = "compression-level";
    private static final String FORCE = "force-compression";
    static final Set<String> OPTIONS = Set.of(TYPE, LEVEL, FORCE);

    private static final String DOCKER_LAYER = "application/vnd.docker.image.rootfs.diff.tar";
    private static final int GZIP_LEVEL_MAX = 9;
    private static final int ZSTD_LEVEL_MAX = 22;

    /** The only level of the zstd library's Java implementation; the others need its native code. */
    private static final int ZSTD_DEFAULT_LEVEL = 3;

    private static final int ZSTD_FRAME_BYTES = 4 << 20;
    private static final int BUFFER_BYTES = 64 << 10;

    static LayerCompression of(OutputOptions options) {
        Compression type = switch (options.get(TYPE)) {
            case "", "gzip" -> Compression.GZIP;
            case "zstd" -> Compression.ZSTD;
            case "uncompressed" -> Compression.NONE;
            default -> throw options.invalid(TYPE, "expected gzip, zstd or uncompressed");
        };
        if (!options.has(LEVEL)) {
            return new LayerCompression(type, OptionalInt.empty(), options.flag(FORCE, false));
        }
        int max = type == Compression.ZSTD ? ZSTD_LEVEL_MAX : GZIP_LEVEL_MAX;
        int level = options.get(LEVEL).matches("[0-9]{1,2}") ? Integer.parseInt(options.get(LEVEL)) : -1;
        if (level < 0 || level > max) {
            throw options.invalid(LEVEL, "expected a number from 0 to " + max);
        }
        if (type == Compression.ZSTD && level != ZSTD_DEFAULT_LEVEL && !ZstdNativeCompressor.isEnabled()) {
            throw options.invalid(LEVEL, "only level " + ZSTD_DEFAULT_LEVEL + " is supported on this host");
        }
        return new LayerCompression(type, OptionalInt.of(level), options.flag(FORCE, false));
    }

    /** Returns the OCI or Docker media type for a layer's compression. */
    static String mediaType(ContentDescriptor layer, boolean oci) {
        // Foreign layers have types of their own.
        boolean plain =
                layer.mediaType().startsWith(DOCKER_LAYER) || layer.mediaType().startsWith(MediaTypes.OCI_LAYER);
        return plain ? mediaType(typeOf(layer), oci) : layer.mediaType();
    }

    private static String mediaType(Compression type, boolean oci) {
        String suffix = switch (type) {
            case GZIP -> "gzip";
            case ZSTD -> "zstd";
            default -> "";
        };
        return (oci ? MediaTypes.OCI_LAYER : DOCKER_LAYER) + (suffix.isEmpty() ? "" : (oci ? "+" : ".") + suffix);
    }

    private static Compression typeOf(ContentDescriptor layer) {
        if (layer.mediaType().endsWith("gzip")) {
            return Compression.GZIP;
        }
        return layer.mediaType().endsWith("zstd") ? Compression.ZSTD : Compression.NONE;
    }

    /**
     * Returns the layer in this compression, or unchanged if it need not be converted.
     *
     * @param own whether a step of the build created it
     */
    ContentDescriptor apply(ContentDescriptor layer, String diffId, boolean own, BuildContents contents)
            throws IOException, InterruptedException {
        if (!(own || force) || (typeOf(layer) == type && !(own && level.isPresent()))) {
            return layer;
        }
        return contents.write(mediaType(type, true), out -> {
            try (InputStream in = Compression.decompress(contents.open(layer))) {
                compress(in, out);
            }
            return Map.of(LayerStore.UNCOMPRESSED, diffId);
        });
    }

    private void compress(InputStream in, OutputStream out) throws IOException {
        if (type == Compression.ZSTD && level.orElse(ZSTD_DEFAULT_LEVEL) != ZSTD_DEFAULT_LEVEL) {
            // The native compressor does not stream, but a zstd stream may consist of several frames.
            ZstdNativeCompressor compressor = new ZstdNativeCompressor(level.getAsInt());
            byte[] frame = new byte[compressor.maxCompressedLength(ZSTD_FRAME_BYTES)];
            for (byte[] plain = in.readNBytes(ZSTD_FRAME_BYTES);
                    plain.length > 0;
                    plain = in.readNBytes(ZSTD_FRAME_BYTES)) {
                out.write(frame, 0, compressor.compress(plain, 0, plain.length, frame, 0, frame.length));
            }
            return;
        }
        try (OutputStream compressed = switch (type) {
            case ZSTD -> new ZstdOutputStream(new NonClosingOutputStream(out));
            case GZIP -> new Gzip(new NonClosingOutputStream(out), level);
            default -> new NonClosingOutputStream(out);
        }) {
            in.transferTo(compressed);
        }
    }

    private static final class Gzip extends GZIPOutputStream {
        Gzip(OutputStream out, OptionalInt level) throws IOException {
            super(out, BUFFER_BYTES);
            level.ifPresent(def::setLevel);
        }
    }

    /**
     * Ignores {@code close()}: compressors finish their output only when closed, but the underlying upload must stay
     * open.
     */
    private static final class NonClosingOutputStream extends FilterOutputStream {
        NonClosingOutputStream(OutputStream out) {
            super(out);
        }

        @Override
        public void write(byte[] bytes, int offset, int length) throws IOException {
            out.write(bytes, offset, length);
        }

        @Override
        public void close() {}
    }
}
