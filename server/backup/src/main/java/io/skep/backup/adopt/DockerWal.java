package io.skep.backup.adopt;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import io.skep.wire.DockerRaftEntry;
import io.skep.wire.DockerWalRecord;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Reads the entries of a Docker manager's write-ahead log, which has etcd's format. A torn record at the end is left
 * out, as Docker does; any other damage is an error.
 */
final class DockerWal {
    private static final int RECORD_BYTES_MAX = 64 << 20;
    private static final int SECTOR_BYTES = 512;
    private static final int LENGTH_BITS = 56;
    private static final int CASTAGNOLI = 0x82f63b78;

    /** The checksum continues from a value in the file, which the JDK's CRC32C cannot do. */
    private static final int[] CRC_TABLE = IntStream.range(0, 256)
            .map(value -> {
                int crc = value;
                for (int bit = 0; bit < Byte.SIZE; bit++) {
                    crc = (crc >>> 1) ^ ((crc & 1) * CASTAGNOLI);
                }
                return crc;
            })
            .toArray();

    private final long snapshotIndex;
    private final List<DockerRaftEntry> entries = new ArrayList<>();
    private @Nullable Integer crc;

    private DockerWal(long snapshotIndex) {
        this.snapshotIndex = snapshotIndex;
    }

    /** Returns the entries after the snapshot, still encrypted. The files are sorted by name. */
    static List<DockerRaftEntry> read(List<Path> files, long snapshotIndex) throws IOException {
        DockerWal log = new DockerWal(snapshotIndex);
        for (Path file : files) {
            log.read(file, file.equals(files.getLast()));
        }
        return log.entries;
    }

    /** Continues a CRC-32C with more data. */
    static int crc(int before, ByteString data) {
        int crc = ~before;
        for (ByteString.ByteIterator bytes = data.iterator(); bytes.hasNext(); ) {
            crc = (crc >>> Byte.SIZE) ^ CRC_TABLE[(crc ^ bytes.nextByte()) & 0xff];
        }
        return ~crc;
    }

    private void read(Path file, boolean last) throws IOException {
        try (InputStream in = new BufferedInputStream(Files.newInputStream(file))) {
            long offset = 0;
            for (long header = header(in); header != 0; header = header(in)) {
                long length = header & ((1L << LENGTH_BITS) - 1);
                int padding = header < 0 ? (int) (header >>> LENGTH_BITS) & 7 : 0;
                if (length > RECORD_BYTES_MAX) {
                    throw corrupt(file, offset);
                }
                byte[] frame = in.readNBytes((int) length + padding);
                DockerWalRecord record = frame.length < length ? null : verified(frame, (int) length);
                if (record == null) {
                    if (last && (frame.length < length || hasUnwrittenSector(frame, offset + Long.BYTES))) {
                        return;
                    }
                    throw corrupt(file, offset);
                }
                if (record.getType() == DockerWalRecord.Type.ENTRY) {
                    append(DockerRaftEntry.parseFrom(record.getData()), file);
                }
                offset += Long.BYTES + frame.length;
            }
        }
    }

    /** Reads a frame header. Returns 0 at the end of the file or of its written part. */
    private static long header(InputStream in) throws IOException {
        byte[] bytes = in.readNBytes(Long.BYTES);
        return bytes.length < Long.BYTES
                ? 0
                : ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN).getLong();
    }

    private @Nullable DockerWalRecord verified(byte[] frame, int length) {
        DockerWalRecord record;
        try {
            record = DockerWalRecord.parser().parseFrom(frame, 0, length);
        } catch (InvalidProtocolBufferException _) {
            return null;
        }
        // Each file starts with the checksum of those before it, which Docker may have deleted.
        int expected = crc == null ? record.getCrc() : crc(crc, record.getData());
        if (record.getCrc() != expected) {
            return null;
        }
        crc = expected;
        return record;
    }

    private static boolean hasUnwrittenSector(byte[] frame, long offset) {
        byte[] zeros = new byte[SECTOR_BYTES];
        for (int start = 0, end; start < frame.length; start = end) {
            end = Math.min(frame.length, start + SECTOR_BYTES - (int) ((offset + start) % SECTOR_BYTES));
            if (Arrays.equals(frame, start, end, zeros, 0, end - start)) {
                return true;
            }
        }
        return false;
    }

    /** Appends an entry. It replaces all entries at or after its index, which an earlier leader did not commit. */
    private void append(DockerRaftEntry entry, Path file) throws IOException {
        long position = entry.getIndex() - snapshotIndex - 1;
        if (position > entries.size()) {
            throw new IOException(file + " continues at Raft entry " + entry.getIndex() + ", but entry "
                    + (snapshotIndex + entries.size() + 1) + " is missing");
        }
        entries.subList((int) Math.max(0, position), entries.size()).clear();
        if (position >= 0) {
            entries.add(entry);
        }
    }

    private static IOException corrupt(Path file, long offset) {
        return new IOException(file + " is corrupt at byte " + offset);
    }
}
