package io.skep.engine.file;

import io.skep.common.EngineException;
import java.io.ByteArrayOutputStream;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/**
 * Re-encodes the PAX extended headers of a tar stream, mapping each byte to the Latin-1 character of the same value.
 * The headers are nominally UTF-8, but decoding them as such corrupts legacy file names and file capabilities. This
 * mapping is lossless.
 */
final class PaxInput extends FilterInputStream {
    private static final int BLOCK_BYTES = 512;
    private static final int SIZE_AT = 124;
    private static final int SIZE_BYTES = 12;
    private static final int CHECKSUM_AT = 148;
    private static final int CHECKSUM_BYTES = 8;
    private static final int KIND_AT = 156;
    private static final int SPARSE_GOES_ON_AT = 482;
    private static final int SPARSE_GOES_ON_AGAIN_AT = 504;

    /** The same limit as in other tar readers. */
    private static final int HEADER_BYTES_MAX = 1 << 20;

    /** Larger than any real file, but small enough that offsets cannot overflow. */
    private static final long FILE_BYTES_MAX = Long.MAX_VALUE / 2;

    private byte[] ready = new byte[0];
    private int readyAt;
    /** Remaining bytes of file content to pass through unchanged. */
    private long passing;
    /** The next file's size from an extended header, or -1. */
    private long namedSize = -1;

    PaxInput(InputStream in) {
        super(in);
    }

    @Override
    public int read() throws IOException {
        byte[] one = new byte[1];
        return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
    }

    @Override
    public int read(byte[] bytes, int offset, int length) throws IOException {
        if (length == 0) {
            return 0;
        }
        if (readyAt == ready.length && passing == 0) {
            readHeader();
        }
        if (readyAt < ready.length) {
            int count = Math.min(length, ready.length - readyAt);
            System.arraycopy(ready, readyAt, bytes, offset, count);
            readyAt += count;
            return count;
        }
        int count = in.read(bytes, offset, (int) Math.min(length, passing));
        passing -= Math.max(0, count);
        return count;
    }

    @Override
    public long skip(long count) throws IOException {
        if (readyAt < ready.length || passing == 0) {
            return count <= 0 ? 0 : Math.max(0, read(new byte[(int) Math.min(count, BLOCK_BYTES)]));
        }
        long skipped = in.skip(Math.min(count, passing));
        passing -= skipped;
        return skipped;
    }

    @Override
    public int available() {
        return ready.length - readyAt;
    }

    @Override
    public boolean markSupported() {
        return false;
    }

    private void readHeader() throws IOException {
        byte[] header = in.readNBytes(BLOCK_BYTES);
        readyAt = 0;
        ready = header;
        int sum = sum(header);
        if (sum == 0) {
            // End of the archive; trailing data is not parsed.
            passing = Long.MAX_VALUE;
            return;
        }
        if (header.length < BLOCK_BYTES || number(header, CHECKSUM_AT, CHECKSUM_BYTES) != checksum(header)) {
            throw EngineException.invalid("not a tar archive, or a corrupt one: invalid tar header");
        }
        long size = size(header);
        if (size < 0 || size > FILE_BYTES_MAX) {
            throw new IOException("invalid tar archive: file size out of range");
        }
        char kind = (char) header[KIND_AT];
        if (kind == 'x' || kind == 'g' || kind == 'X') {
            if (size > HEADER_BYTES_MAX) {
                throw new IOException(
                        "invalid tar archive: extended header is larger than " + HEADER_BYTES_MAX + " bytes");
            }
            byte[] records = in.readNBytes((int) padded(size));
            if (records.length < padded(size)) {
                throw new IOException("invalid tar archive: truncated extended header");
            }
            byte[] text = asText(Arrays.copyOf(records, (int) size));
            setSize(header, text.length);
            ready = Arrays.copyOf(header, BLOCK_BYTES + (int) padded(text.length));
            System.arraycopy(text, 0, ready, BLOCK_BYTES, text.length);
            return;
        }
        if (kind == 'S') {
            readSparseHeaders();
        }
        if (kind == 'L' || kind == 'K') {
            passing = padded(size);
            return;
        }
        passing = padded(namedSize >= 0 ? namedSize : size);
        namedSize = -1;
    }

    /** In the old GNU format, a sparse map may span several header blocks. */
    private void readSparseHeaders() throws IOException {
        ByteArrayOutputStream headers = new ByteArrayOutputStream();
        headers.writeBytes(ready);
        boolean more = ready[SPARSE_GOES_ON_AT] != 0;
        while (more) {
            if (headers.size() >= HEADER_BYTES_MAX) {
                throw new IOException(
                        "invalid tar archive: sparse file map is larger than " + HEADER_BYTES_MAX + " bytes");
            }
            byte[] next = in.readNBytes(BLOCK_BYTES);
            headers.writeBytes(next);
            more = next.length == BLOCK_BYTES && next[SPARSE_GOES_ON_AGAIN_AT] != 0;
        }
        ready = headers.toByteArray();
    }

    private static long padded(long size) {
        return (size + BLOCK_BYTES - 1) / BLOCK_BYTES * BLOCK_BYTES;
    }

    /** Parses the size field: octal, or base-256 if its high bit is set. */
    private static long size(byte[] header) {
        if (header[SIZE_AT] < 0) {
            long size = 0;
            for (int at = SIZE_AT + 4; at < SIZE_AT + SIZE_BYTES; at++) {
                size = (size << 8) | (header[at] & 0xff);
            }
            return size;
        }
        return number(header, SIZE_AT, SIZE_BYTES);
    }

    private static long number(byte[] header, int from, int length) {
        long number = 0;
        for (int at = from; at < from + length; at++) {
            if (header[at] >= '0' && header[at] <= '7') {
                number = (number << 3) | (header[at] - '0');
            }
        }
        return number;
    }

    private static int sum(byte[] bytes) {
        int sum = 0;
        for (byte each : bytes) {
            sum += each & 0xff;
        }
        return sum;
    }

    /** Computes a header's checksum, counting the checksum field as spaces. */
    private static int checksum(byte[] header) {
        int sum = sum(header);
        for (int at = CHECKSUM_AT; at < CHECKSUM_AT + CHECKSUM_BYTES; at++) {
            sum += ' ' - (header[at] & 0xff);
        }
        return sum;
    }

    private static void setSize(byte[] header, int size) {
        put(header, SIZE_AT, octal(size, 11) + "\0");
        put(header, CHECKSUM_AT, octal(checksum(header), 6) + "\0 ");
    }

    private static String octal(int number, int digits) {
        String text = Integer.toOctalString(number);
        return "0".repeat(digits - text.length()) + text;
    }

    private static void put(byte[] header, int at, String text) {
        byte[] bytes = text.getBytes(StandardCharsets.US_ASCII);
        System.arraycopy(bytes, 0, header, at, bytes.length);
    }

    /** Each record is {@code LENGTH KEY=VALUE} and a newline. */
    private byte[] asText(byte[] records) throws IOException {
        ByteArrayOutputStream out = new ByteArrayOutputStream(records.length);
        int at = 0;
        while (at < records.length && records[at] != 0) {
            int length = 0;
            int digit = at;
            while (digit < records.length
                    && records[digit] >= '0'
                    && records[digit] <= '9'
                    && length < records.length) {
                length = 10 * length + records[digit++] - '0';
            }
            int end = at + length;
            if (digit == at || end > records.length || end <= digit + 1 || records[digit] != ' ') {
                throw new IOException("invalid tar archive: malformed extended header");
            }
            String record = new String(records, digit + 1, end - digit - 1, StandardCharsets.ISO_8859_1);
            if (record.startsWith("size=")) {
                namedSize = namedSize(record.substring("size=".length()).strip());
            }
            out.writeBytes(record(record.getBytes(StandardCharsets.UTF_8)));
            at = end;
        }
        return out.toByteArray();
    }

    private static long namedSize(String text) throws IOException {
        try {
            long size = Long.parseLong(text);
            if (size >= 0 && size <= FILE_BYTES_MAX) {
                return size;
            }
        } catch (NumberFormatException e) {
            // Rejected below, like an out-of-range size.
        }
        throw new IOException("invalid tar archive: invalid size in extended header: " + text);
    }

    /** Prefixes a record with its length, which includes the prefix itself. */
    static byte[] record(byte[] keyAndValue) {
        int length = keyAndValue.length + 2;
        while (Integer.toString(length).length() + 1 + keyAndValue.length != length) {
            length = Integer.toString(length).length() + 1 + keyAndValue.length;
        }
        byte[] before = (length + " ").getBytes(StandardCharsets.US_ASCII);
        byte[] record = Arrays.copyOf(before, length);
        System.arraycopy(keyAndValue, 0, record, before.length, keyAndValue.length);
        return record;
    }
}
