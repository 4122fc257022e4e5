package io.skep.engine.log;

import io.skep.engine.record.ContainerRecord;
import java.io.ByteArrayOutputStream;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;
import java.util.zip.GZIPInputStream;
import java.util.zip.GZIPOutputStream;
import org.jspecify.annotations.Nullable;

/**
 * A container log in the format of Docker's json-file driver: one JSON object per line.
 *
 * <p>At its size limit the file is rotated to {@code .1}, {@code .1} to {@code .2}, and the oldest is deleted; rotated
 * files may be compressed. Each file has a generation number that only increases. A reader keeps its current file open,
 * so it loses nothing in a rotation, and finds the next file by generation. A reader so slow that generations were
 * deleted continues with the oldest remaining one.
 *
 * <p>Thread-safe. {@link #lock} guards the write end and signals new lines to readers. A line torn by a crash or a full
 * disk is terminated before the next one is written, and readers skip it.
 */
final class JsonFileLog implements ContainerLog {
    private static final int READ_BYTES = 64 << 10;

    private final Path path;
    private final long sizeBytesMax;
    private final int filesMax;
    private final boolean compress;
    private final Function<ContainerRecord, Map<String, String>> details;

    /** Fair, so that a container that writes continuously does not starve readers. */
    private final ReentrantLock lock = new ReentrantLock(true);

    private final Condition news = lock.newCondition();
    private FileChannel out;
    private boolean closed;
    private boolean torn;
    private long sizeBytes;
    private long generation;
    private boolean live;
    private Map<String, String> attributes = Map.of();

    /**
     * Opens or creates the log.
     *
     * @param sizeBytesMax size at which a file is rotated, or 0 for never
     * @param filesMax maximum number of files, at least 1
     * @param compress whether rotated files are compressed
     * @param details provides the attributes that are logged with each line
     */
    JsonFileLog(
            Path path,
            long sizeBytesMax,
            int filesMax,
            boolean compress,
            Function<ContainerRecord, Map<String, String>> details)
            throws IOException {
        this.details = details;
        this.path = path;
        this.sizeBytesMax = sizeBytesMax;
        this.filesMax = filesMax;
        this.compress = compress;
        this.out = open(path);
        this.sizeBytes = out.position();
        if (sizeBytes > 0) {
            ByteBuffer last = ByteBuffer.allocate(1);
            out.read(last, sizeBytes - 1);
            torn = last.get(0) != '\n';
        }
    }

    private static FileChannel open(Path path) throws IOException {
        FileChannel opened =
                FileChannel.open(path, StandardOpenOption.CREATE, StandardOpenOption.READ, StandardOpenOption.WRITE);
        return opened.position(opened.size());
    }

    @Override
    public void write(List<LogLine> lines) throws IOException {
        lock.lock();
        try {
            live = true;
            if (!out.isOpen() && !closed) {
                // The last rotation could not create a new file because the disk was full.
                out = open(path);
                sizeBytes = out.position();
            }
            ByteArrayOutputStream entries = new ByteArrayOutputStream();
            Instant time = Instant.MIN;
            byte[] rest = {};
            if (torn) {
                entries.write('\n');
            }
            for (LogLine line : lines) {
                if (!line.time().equals(time)) {
                    time = line.time();
                    rest = JsonLogEntry.suffix(attributes, time);
                }
                if (sizeBytesMax > 0 && sizeBytes + entries.size() >= sizeBytesMax) {
                    append(entries);
                    rotate();
                }
                JsonLogEntry.encode(line, rest, entries);
            }
            append(entries);
            news.signalAll();
        } finally {
            lock.unlock();
        }
    }

    private void append(ByteArrayOutputStream entries) throws IOException {
        ByteBuffer left = ByteBuffer.wrap(entries.toByteArray());
        entries.reset();
        try {
            while (left.hasRemaining()) {
                sizeBytes += out.write(left);
            }
        } finally {
            if (left.position() > 0) {
                torn = left.get(left.position() - 1) != '\n';
            }
        }
    }

    private void rotate() throws IOException {
        out.close();
        if (filesMax == 1) {
            Files.delete(path);
        } else {
            Files.deleteIfExists(rotatedFile(filesMax - 1, false));
            Files.deleteIfExists(rotatedFile(filesMax - 1, true));
            for (int i = filesMax - 2; i >= 1; i--) {
                move(rotatedFile(i, false), rotatedFile(i + 1, false));
                move(rotatedFile(i, true), rotatedFile(i + 1, true));
            }
            if (!compress || !tryCompress(path, rotatedFile(1, true))) {
                move(path, rotatedFile(1, false));
            }
        }
        generation++;
        sizeBytes = 0;
        out = open(path);
    }

    private static void move(Path from, Path to) throws IOException {
        if (Files.exists(from)) {
            Files.move(from, to, StandardCopyOption.REPLACE_EXISTING);
        }
    }

    /** Compresses a file. Returns false and preserves the original if there is no disk space for both. */
    private static boolean tryCompress(Path from, Path to) throws IOException {
        try (OutputStream packed = new GZIPOutputStream(Files.newOutputStream(to))) {
            Files.copy(from, packed);
        } catch (IOException e) {
            Files.deleteIfExists(to);
            return false;
        }
        Files.delete(from);
        return true;
    }

    private Path rotatedFile(int number, boolean packed) {
        return path.resolveSibling(path.getFileName() + "." + number + (packed ? ".gz" : ""));
    }

    @Override
    public void containerStopped() {
        lock.lock();
        try {
            live = false;
            news.signalAll();
        } finally {
            lock.unlock();
        }
    }

    @Override
    public void containerStarted(ContainerRecord container) {
        Map<String, String> asked = details.apply(container);
        lock.lock();
        try {
            live = true;
            attributes = asked;
        } finally {
            lock.unlock();
        }
    }

    @Override
    public boolean isReadable() {
        return true;
    }

    @Override
    public void close() throws IOException {
        lock.lock();
        try {
            live = false;
            closed = true;
            out.close();
            news.signalAll();
        } finally {
            lock.unlock();
        }
    }

    @Override
    public void read(LogOptions options, Reader reader) throws IOException, InterruptedException {
        try (Cursor cursor = options.tail() < 0 ? all() : tail(options.tail())) {
            List<LogLine> lines;
            while ((lines = cursor.next(options.follow())) != null) {
                List<LogLine> wanted = lines.stream().filter(options::matches).toList();
                if ((!wanted.isEmpty() && !reader.lines(wanted)) || options.isPast(lines.getLast())) {
                    return;
                }
            }
        }
    }

    /**
     * Opens the lines written so far.
     *
     * @param follow whether the snapshot gets a cursor for all later lines, until the log is closed
     */
    LogSnapshot snapshot(boolean follow) throws IOException {
        LogSnapshot snapshot = new LogSnapshot();
        lock.lock();
        try {
            for (Path file : files().reversed()) {
                snapshot.add(file);
            }
            if (follow) {
                Cursor rest = new Cursor(generation, sizeBytes);
                rest.untilClosed = true;
                snapshot.continueWith(rest);
            }
            return snapshot;
        } catch (IOException e) {
            snapshot.close();
            throw e;
        } finally {
            lock.unlock();
        }
    }

    private Cursor all() throws IOException {
        lock.lock();
        try {
            return new Cursor(oldest(), 0);
        } finally {
            lock.unlock();
        }
    }

    /** Returns a cursor positioned {@code lines} lines before the current end of the log. */
    private Cursor tail(long lines) throws IOException {
        lock.lock();
        try {
            if (lines == 0) {
                return new Cursor(generation, sizeBytes);
            }
            long left = lines;
            long oldest = oldest();
            for (long each = generation; ; each--) {
                LastLines last = lastLines(each, left);
                if (last.count() == left || each == oldest) {
                    return new Cursor(each, last.offsetBytes());
                }
                left -= last.count();
            }
        } finally {
            lock.unlock();
        }
    }

    /** The offset and number of the last lines of one file. */
    private record LastLines(long offsetBytes, long count) {}

    /** Locates up to {@code most} lines at the end of a file, in constant memory. Called under the lock. */
    private LastLines lastLines(long wanted, long most) throws IOException {
        int number = (int) (generation - wanted);
        if (number > 0 && Files.exists(rotatedFile(number, true))) {
            // A compressed file cannot be read backwards: one pass counts lines, and another finds the offset.
            long lines = skipLines(wanted, Long.MAX_VALUE).count();
            return lines <= most
                    ? new LastLines(0, lines)
                    : new LastLines(skipLines(wanted, lines - most).offsetBytes(), most);
        }
        try (FileChannel in =
                FileChannel.open(number == 0 ? path : rotatedFile(number, false), StandardOpenOption.READ)) {
            long size = in.size();
            long from = size;
            long lines = 0;
            while (from > 0) {
                ByteBuffer chunk = ByteBuffer.allocate((int) Math.min(READ_BYTES, from));
                from -= chunk.capacity();
                while (chunk.hasRemaining()) {
                    if (in.read(chunk, from + chunk.position()) < 0) {
                        throw new IOException(path + " was truncated while being read");
                    }
                }
                for (int i = chunk.capacity() - 1; i >= 0; i--) {
                    if (chunk.get(i) == '\n' && from + i + 1 < size && ++lines == most) {
                        return new LastLines(from + i + 1, most);
                    }
                }
            }
            return new LastLines(0, size == 0 ? 0 : lines + 1);
        }
    }

    /** Skips up to {@code most} lines of a file; returns their count and the offset of the next line. */
    private LastLines skipLines(long wanted, long most) throws IOException {
        try (InputStream in = open(wanted)) {
            byte[] buffer = new byte[READ_BYTES];
            long offset = 0;
            long lines = 0;
            int length;
            while ((length = in.read(buffer)) > 0) {
                for (int i = 0; i < length; i++) {
                    if (buffer[i] == '\n' && ++lines == most) {
                        return new LastLines(offset + i + 1, lines);
                    }
                }
                offset += length;
            }
            return new LastLines(offset, lines);
        }
    }

    /** Returns the oldest generation that is left. Called under the lock. */
    private long oldest() {
        for (int i = filesMax - 1; i >= 1; i--) {
            if (Files.exists(rotatedFile(i, false)) || Files.exists(rotatedFile(i, true))) {
                return generation - i;
            }
        }
        return generation;
    }

    /** Opens the file of an existing generation. Called under the lock. */
    private InputStream open(long wanted) throws IOException {
        if (wanted == generation) {
            return Files.newInputStream(path);
        }
        int number = (int) (generation - wanted);
        return Files.exists(rotatedFile(number, true))
                ? new GZIPInputStream(Files.newInputStream(rotatedFile(number, true)))
                : Files.newInputStream(rotatedFile(number, false));
    }

    /**
     * A read position that advances through all files of the log. Unless it follows, it stops where the log ended when
     * it was created, because a container may write faster than it is read.
     */
    final class Cursor implements Closeable {
        private final long lastGeneration = generation;
        private final long lastBytes = sizeBytes;
        private long at;
        private long offset;
        private InputStream in;
        private final EntryBuffer entries = new EntryBuffer();

        /** Whether following also waits while the container is not running. */
        private boolean untilClosed;

        /** Called under the lock. */
        Cursor(long generation, long offsetBytes) throws IOException {
            at = generation;
            offset = offsetBytes;
            in = open(at);
            in.skipNBytes(offsetBytes);
        }

        /**
         * Returns the next batch of lines, or null at the end of the log. With {@code follow}, waits for more until the
         * container exits.
         */
        @Nullable
        List<LogLine> next(boolean follow) throws IOException, InterruptedException {
            List<LogLine> lines = List.of();
            while (lines.isEmpty()) {
                if (fill(follow) == 0) {
                    return null;
                }
                lines = entries.decode();
            }
            return lines;
        }

        private boolean mayGrow() {
            return untilClosed ? !closed : live;
        }

        /** Reads into the buffer after the incomplete entry; returns the byte count, or 0 at the end of the log. */
        private int fill(boolean follow) throws IOException, InterruptedException {
            while (true) {
                long newest;
                boolean waits;
                lock.lock();
                try {
                    newest = generation;
                    waits = follow && mayGrow();
                } finally {
                    lock.unlock();
                }
                // Both values are sampled before the read: if the file was already rotated or the container had exited,
                // EOF is final.

                long most =
                        follow || at < lastGeneration ? Long.MAX_VALUE : at > lastGeneration ? 0 : lastBytes - offset;
                if (most <= 0) {
                    return 0;
                }
                int length = entries.fill(in, most);
                if (length > 0) {
                    offset += length;
                    return length;
                }
                lock.lock();
                try {
                    if (at < newest) {
                        in.close();
                        entries.clear();
                        at = Math.max(at + 1, oldest());
                        offset = 0;
                        in = open(at);
                    } else if (!waits) {
                        return 0;
                    } else if (generation == newest && mayGrow() && in.available() == 0) {
                        news.await();
                    }
                } finally {
                    lock.unlock();
                }
            }
        }

        @Override
        public void close() throws IOException {
            in.close();
        }
    }

    /** Returns the existing files of the log, for statistics and removal. */
    List<Path> files() {
        List<Path> all = new ArrayList<>(List.of(path));
        for (int i = 1; i < filesMax; i++) {
            all.addAll(Arrays.asList(rotatedFile(i, false), rotatedFile(i, true)));
        }
        return all.stream().filter(Files::exists).toList();
    }
}
