package io.skep.engine.file;

import io.skep.engine.file.TreeArchive.Status;
import io.skep.linux.FileNames;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import org.apache.commons.compress.archivers.tar.TarConstants;

/**
 * Writes a POSIX tar archive, with extended headers where needed, whose names may be arbitrary bytes. It is
 * hand-written because a library's general-purpose header takes longer to write than a small file takes to read.
 */
final class TarOutput {
    private static final int BLOCK_BYTES = TreeArchive.BLOCK_BYTES;
    private static final byte[] ZEROS = new byte[2 * BLOCK_BYTES];
    private static final byte[] MAGIC = {'u', 's', 't', 'a', 'r', 0, '0', '0'};
    private static final byte[] EXTENSION_NAME = "PaxHeaders/entry".getBytes(StandardCharsets.US_ASCII);

    /** The header fields in use. */
    private enum Field {
        NAME(0, 100),
        MODE(100, 8),
        USER(108, 8),
        GROUP(116, 8),
        SIZE(124, 12),
        MODIFIED(136, 12),
        CHECKSUM(148, 7),
        KIND(156, 1),
        TARGET(157, 100),
        FORMAT(257, 8),
        MAJOR(329, 8),
        MINOR(337, 8);

        final int offset;
        final int length;

        Field(int offset, int length) {
            this.offset = offset;
            this.length = length;
        }
    }

    private final OutputStream out;
    private final boolean exactTimes;
    private final byte[] header = new byte[BLOCK_BYTES];
    private final ByteArrayOutputStream extension = new ByteArrayOutputStream();
    private int checksum;
    private int paddingBytes;

    /** @param exactTimes whether to preserve sub-second times, which costs two more blocks per entry */
    TarOutput(OutputStream out, boolean exactTimes) {
        this.out = out;
        this.exactTimes = exactTimes;
    }

    /** Starts an entry. For a regular file, the caller must then {@link #write} exactly its size in bytes. */
    void begin(Status status, String name, byte kind, String target, byte[] capability) throws IOException {
        byte[] nameBytes = FileNames.encode(name);
        byte[] targetBytes = FileNames.encode(target);
        Instant modified = status.modified().toInstant();
        extension.reset();
        if (!fitsHeader(nameBytes)) {
            extend("path", nameBytes);
        }
        if (!fitsHeader(targetBytes)) {
            extend("linkpath", targetBytes);
        }
        if (capability.length > 0) {
            extend(TreeArchive.CAPABILITY_HEADER, capability);
        }
        if (exactTimes && modified.getNano() > 0) {
            BigDecimal seconds = BigDecimal.valueOf(modified.getEpochSecond())
                    .add(BigDecimal.valueOf(modified.getNano(), 9))
                    .stripTrailingZeros();
            extend("mtime", seconds.toPlainString().getBytes(StandardCharsets.US_ASCII));
        }
        if (extension.size() > 0) {
            describe(0644, 0, 0, 0);
            writeHeader(EXTENSION_NAME, TarConstants.LF_PAX_EXTENDED_HEADER_LC, extension.size());
            extension.writeTo(out);
        }
        describe(status.mode() & 07777, status.uid(), status.gid(), modified.getEpochSecond());
        put(Field.TARGET, targetBytes);
        put(Field.MAJOR, status.major());
        put(Field.MINOR, status.minor());
        writeHeader(nameBytes, kind, kind == TarConstants.LF_NORMAL && status.isFile() ? status.sizeBytes() : 0);
    }

    void write(byte[] bytes, int length) throws IOException {
        out.write(bytes, 0, length);
    }

    void finish() throws IOException {
        out.write(ZEROS, 0, paddingBytes);
        out.write(ZEROS);
        out.flush();
    }

    /** Omits user and group names: extractors prefer them to ids, and may map them differently. */
    private void describe(int mode, long user, long group, long modifiedSeconds) {
        put(Field.MODE, mode);
        put(Field.USER, user);
        put(Field.GROUP, group);
        put(Field.MODIFIED, modifiedSeconds);
    }

    private void writeHeader(byte[] name, byte kind, long sizeBytes) throws IOException {
        put(Field.NAME, name);
        put(Field.SIZE, sizeBytes);
        put(Field.FORMAT, MAGIC);
        set(Field.KIND.offset, kind);
        // The eight checksum bytes count as spaces, and the last one remains a space.
        put(Field.CHECKSUM, checksum + 8L * ' ');
        set(Field.CHECKSUM.offset + Field.CHECKSUM.length, ' ');
        out.write(ZEROS, 0, paddingBytes);
        out.write(header);
        paddingBytes = Math.floorMod(-sizeBytes, BLOCK_BYTES);
        System.arraycopy(ZEROS, 0, header, 0, BLOCK_BYTES);
        checksum = 0;
    }

    private void set(int offset, int value) {
        header[offset] = (byte) value;
        checksum += value & 0xff;
    }

    private void put(Field field, byte[] bytes) {
        for (int i = 0; i < Math.min(bytes.length, field.length); i++) {
            set(field.offset + i, bytes[i]);
        }
    }

    /** Writes a number in octal if it fits, and otherwise in base-256, marked by the high bit. */
    private void put(Field field, long number) {
        int digits = field.length - 1;
        long left = number;
        if ((number >>> (3 * digits)) == 0) {
            for (int i = digits - 1; i >= 0; i--, left >>= 3) {
                set(field.offset + i, '0' + (int) (left & 7));
            }
        } else {
            for (int i = digits; i > 0; i--, left >>= 8) {
                set(field.offset + i, (int) left);
            }
            set(field.offset, number < 0 ? 0xff : 0x80);
        }
    }

    private void extend(String key, byte[] value) {
        ByteArrayOutputStream record = new ByteArrayOutputStream();
        record.writeBytes((key + "=").getBytes(StandardCharsets.US_ASCII));
        record.writeBytes(value);
        record.write('\n');
        extension.writeBytes(PaxInput.record(record.toByteArray()));
    }

    private static boolean fitsHeader(byte[] name) {
        for (byte each : name) {
            if (each < 0) {
                return false;
            }
        }
        return name.length < Field.NAME.length;
    }
}
