package io.skep.engine.log;

import java.io.BufferedInputStream;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The content of a container's log at one moment. Its files stay open, so rotation and removal do not affect it. */
final class LogSnapshot implements Closeable {
    private static final Logger LOG = LoggerFactory.getLogger(LogSnapshot.class);

    /** The unit in which searches skip lines and the archive deletes them. */
    static final int SEGMENT_BYTES = 1 << 20;

    private final List<Closeable> opened = new ArrayList<>();
    private final List<LogSegment> segments = new ArrayList<>();
    private JsonFileLog.@Nullable Cursor rest;

    /** Appends the current content of a file. */
    void add(Path path) throws IOException {
        FileChannel file = FileChannel.open(path);
        opened.add(file);
        long size = file.size();
        if (path.toString().endsWith(".gz")) {
            segments.add(() -> LogSegment.gunzip(new FileRange(file, 0, size)));
            return;
        }
        for (long offset = 0; offset < size; offset += SEGMENT_BYTES) {
            long from = offset;
            segments.add(() ->
                    new FileRange(file, entryStart(file, from, size), entryStart(file, from + SEGMENT_BYTES, size)));
        }
    }

    /** Returns the offset of the first entry that starts at or after an offset. */
    private static long entryStart(FileChannel file, long offset, long size) throws IOException {
        if (offset == 0 || offset >= size) {
            return Math.min(offset, size);
        }
        InputStream in = new BufferedInputStream(new FileRange(file, offset - 1, size));
        long start = offset;
        for (int each = in.read(); each >= 0 && each != '\n'; each = in.read()) {
            start++;
        }
        return Math.min(start, size);
    }

    void continueWith(JsonFileLog.Cursor cursor) {
        rest = cursor;
    }

    /** Returns the segments, oldest first. */
    List<LogSegment> segments() {
        return segments;
    }

    /** Returns the cursor for the lines after the snapshot, if one was requested. The caller closes it. */
    JsonFileLog.@Nullable Cursor rest() {
        return rest;
    }

    @Override
    public void close() {
        opened.forEach(LogSnapshot::closeReader);
    }

    static void closeReader(Closeable reader) {
        try {
            reader.close();
        } catch (IOException e) {
            LOG.debug("logs: failed to close a file: {}", e.getMessage());
        }
    }

    /** Reads a range of a file, and leaves the file open. */
    private static final class FileRange extends InputStream {
        private final FileChannel file;
        private final long end;
        private long position;

        FileRange(FileChannel file, long start, long end) {
            this.file = file;
            this.position = start;
            this.end = end;
        }

        @Override
        public int read() throws IOException {
            byte[] one = new byte[1];
            return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
        }

        @Override
        public int read(byte[] bytes, int offset, int length) throws IOException {
            if (position >= end) {
                return -1;
            }
            int count = file.read(ByteBuffer.wrap(bytes, offset, (int) Math.min(length, end - position)), position);
            position += Math.max(0, count);
            return count;
        }
    }
}
