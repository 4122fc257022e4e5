package io.skep.raft;

import com.google.protobuf.InvalidProtocolBufferException;
import io.skep.raft.EncryptedFrameFile.BadFrameException;
import io.skep.raft.EncryptedFrameFile.Frame;
import io.skep.raft.EncryptedFrameFile.Purpose;
import io.skep.raft.RaftStorageException.Reason;
import io.skep.wire.RaftEntry;
import io.skep.wire.RaftHardState;
import io.skep.wire.RaftLogStart;
import io.skep.wire.RaftRecord;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The write-ahead log: a sequence of numbered, append-only segment files.
 *
 * <p>Replaying the records yields the hard state and the log: an entry replaces all entries with the same or a higher
 * index, and a reset record discards the log before it. Written data is never modified, so a crash can only lose
 * unsynced data. A segment gets its final name once its first record, which repeats the hard state, is on stable
 * storage. The oldest segments are deleted once a snapshot covers all their entries.
 *
 * <p>After a failed write, the last segment is truncated to its synced length before anything else is written. Not
 * thread-safe.
 */
final class WriteAheadLog implements AutoCloseable {
    private static final String PREFIX = "log-";
    private static final String TEMPORARY = ".tmp";
    private static final int RECORD = 1;

    /** Entries are grouped into records of about this size, to limit memory use and the impact of corruption. */
    private static final int RECORD_BYTES = 1 << 20;

    /**
     * The replayed contents of the log.
     *
     * @param hardState the latest hard state
     * @param start the position before the first entry
     * @param entries all entries, without gaps
     * @param notes descriptions of repairs, for the operator
     */
    record Loaded(RaftHardState hardState, RaftLogStart start, List<RaftEntry> entries, List<String> notes) {
        RaftLogStart end() {
            return entries.isEmpty() ? start : position(entries.getLast());
        }
    }

    private static final class Segment {
        private final long number;
        private long lastIndex;

        private Segment(long number, long lastIndex) {
            this.number = number;
            this.lastIndex = lastIndex;
        }

        private String name() {
            return WriteAheadLog.name(number);
        }
    }

    private final RaftDisk disk;
    private final KeyRing keys;
    private final long segmentBytes;
    private final List<Segment> segments;
    private @Nullable EncryptedFrameFile current;
    private RaftHardState hardState;
    private RaftLogStart end;
    private RaftHardState syncedHardState;
    private RaftLogStart syncedEnd;
    private long syncedBytes;
    private boolean torn;
    private final List<String> pendingDeletes = new ArrayList<>();

    private WriteAheadLog(
            RaftDisk disk,
            KeyRing keys,
            long segmentBytes,
            List<Segment> segments,
            RaftHardState hardState,
            RaftLogStart end) {
        this.disk = disk;
        this.keys = keys;
        this.segmentBytes = segmentBytes;
        this.segments = segments;
        this.hardState = hardState;
        this.end = end;
        this.syncedHardState = hardState;
        this.syncedEnd = end;
    }

    /** Returns whether the directory holds a log. */
    static boolean exists(RaftDisk disk) throws IOException {
        return disk.list().stream().anyMatch(name -> number(name) > 0);
    }

    /** Creates a log with its first segment. */
    static WriteAheadLog create(RaftDisk disk, KeyRing keys, long segmentBytes, RaftHardState hardState)
            throws IOException {
        RaftLogStart nowhere = RaftLogStart.getDefaultInstance();
        WriteAheadLog files = new WriteAheadLog(disk, keys, segmentBytes, new ArrayList<>(), hardState, nowhere);
        files.beginSegment(nowhere, null, List.of());
        return files;
    }

    /** A replayed log that is open for appending. */
    record Opened(WriteAheadLog files, Loaded loaded) {}

    /**
     * Replays the log, repairs a torn tail and opens it for appending.
     *
     * @param lenient keep the entries before a corruption instead of failing
     * @throws RaftStorageException DAMAGED or WRONG_KEY
     */
    static Opened open(RaftDisk disk, KeyRing keys, long segmentBytes, boolean lenient) throws IOException {
        List<Long> numbers = new ArrayList<>();
        for (String name : disk.list()) {
            if (number(name) > 0) {
                numbers.add(number(name));
            } else if (name.startsWith(PREFIX) && name.endsWith(TEMPORARY)) {
                disk.delete(name);
            }
        }
        // The names of a killed process's last files may not be on stable storage yet.
        disk.syncDirectory();
        numbers.sort(null);
        Reader reader = new Reader();
        List<Segment> segments = new ArrayList<>();
        RaftStorageException damage = null;
        EncryptedFrameFile last = null;
        try {
            for (int i = 0; i < numbers.size() && damage == null; i++) {
                long number = numbers.get(i);
                boolean isLast = i == numbers.size() - 1;
                if (i > 0 && number != numbers.get(i - 1) + 1) {
                    damage = EncryptedFrameFile.corrupt(
                            disk.describe(name(numbers.get(i - 1) + 1)), 0, "the file is missing");
                    break;
                }
                try {
                    EncryptedFrameFile file = EncryptedFrameFile.open(disk, name(number), Purpose.LOG, keys);
                    try {
                        segments.add(reader.readSegment(file, number, isLast));
                    } catch (IOException | RuntimeException e) {
                        file.close();
                        throw e;
                    }
                    if (isLast) {
                        last = file;
                    } else {
                        file.close();
                    }
                } catch (RaftStorageException e) {
                    if (e.reason() != Reason.DAMAGED) {
                        throw e;
                    }
                    damage = e;
                }
            }
            if (damage != null && !lenient) {
                throw damage;
            }
            Loaded loaded = reader.loaded();
            WriteAheadLog files =
                    new WriteAheadLog(disk, keys, segmentBytes, segments, loaded.hardState(), loaded.end());
            if (damage != null) {
                reader.notes.add(damage.getMessage() + "; forced recovery discarded the entries after index "
                        + loaded.end().getIndex() + " and kept the original files as damaged-*");
                files.quarantine(numbers, loaded);
            } else {
                files.current = last;
                last = null;
                files.syncedBytes = files.requireCurrent().size();
            }
            return new Opened(files, reader.loaded());
        } finally {
            if (last != null) {
                last.close();
            }
        }
    }

    /** Writes a record, which is durable after the next {@link #sync()}. */
    void write(@Nullable RaftHardState newHardState, List<RaftEntry> entries) throws IOException {
        if (torn) {
            repair();
        }
        EncryptedFrameFile file = requireCurrent();
        if (file.size() >= segmentBytes || !file.keyId().equals(keys.current().id())) {
            sync();
            beginSegment(end, null, List.of());
        }
        try {
            if (newHardState != null) {
                hardState = newHardState;
            }
            int from = 0;
            do {
                int to = from;
                for (int bytes = 0; to < entries.size() && bytes < RECORD_BYTES; to++) {
                    bytes += entries.get(to).getSerializedSize();
                }
                RaftRecord.Builder record = RaftRecord.newBuilder().addAllEntries(entries.subList(from, to));
                if (from == 0 && newHardState != null) {
                    record.setHardState(newHardState);
                }
                append(requireCurrent(), record.build());
                from = to;
            } while (from < entries.size());
        } catch (IOException | RuntimeException e) {
            torn = true;
            throw e;
        }
    }

    /** Makes all written records durable. */
    void sync() throws IOException {
        EncryptedFrameFile file = requireCurrent();
        if (file.size() == syncedBytes) {
            return;
        }
        try {
            file.sync();
        } catch (IOException | RuntimeException e) {
            torn = true;
            throw e;
        }
        syncedBytes = file.size();
        syncedHardState = hardState;
        syncedEnd = end;
    }

    /** Deletes the segments that have no entry after an index, oldest first. */
    void compact(long upTo) throws IOException {
        while (segments.size() > 1 && segments.getFirst().lastIndex <= upTo) {
            disk.delete(segments.getFirst().name());
            segments.removeFirst();
        }
    }

    /** Discards all entries and continues after a position that a durable snapshot covers. */
    void reset(RaftLogStart position) throws IOException {
        rewrite(position, List.of());
    }

    /** Rewrites the log with only these entries, and deletes all older files. */
    void rewrite(RaftLogStart position, List<RaftEntry> entries) throws IOException {
        if (torn) {
            repair();
        }
        sync();
        beginSegment(position, position, entries);
        while (segments.size() > 1) {
            disk.delete(segments.getFirst().name());
            segments.removeFirst();
        }
        disk.syncDirectory();
    }

    int segmentCount() {
        return segments.size();
    }

    @Override
    public void close() throws IOException {
        EncryptedFrameFile file = current;
        current = null;
        if (file != null) {
            // An empty record proves that the last entries were synced, so later corruption is not taken for a torn
            // tail.
            if (!torn) {
                file.append(RECORD, RaftRecord.getDefaultInstance().toByteArray());
                file.sync();
            }
            file.close();
        }
    }

    /** Removes the partial data and files of a failed write. */
    private void repair() throws IOException {
        EncryptedFrameFile file = requireCurrent();
        file.truncate(syncedBytes);
        if (!pendingDeletes.isEmpty()) {
            for (String name : pendingDeletes) {
                disk.delete(name);
            }
            disk.syncDirectory();
            pendingDeletes.clear();
        }
        hardState = syncedHardState;
        end = syncedEnd;
        torn = false;
    }

    private void append(EncryptedFrameFile file, RaftRecord record) throws IOException {
        file.append(RECORD, record.toByteArray());
        if (record.hasReset()) {
            end = record.getReset();
        }
        if (record.getEntriesCount() > 0) {
            end = position(record.getEntries(record.getEntriesCount() - 1));
            Segment segment = segments.getLast();
            segment.lastIndex = Math.max(segment.lastIndex, end.getIndex());
        }
    }

    private void beginSegment(RaftLogStart start, @Nullable RaftLogStart reset, List<RaftEntry> entries)
            throws IOException {
        long number = segments.isEmpty() ? 1 : segments.getLast().number + 1;
        Segment segment = new Segment(number, start.getIndex());
        String temporary = segment.name() + TEMPORARY;
        RaftLogStart endBefore = end;
        EncryptedFrameFile file = EncryptedFrameFile.create(disk, temporary, Purpose.LOG, keys.current());
        segments.add(segment);
        try {
            RaftRecord.Builder first = RaftRecord.newBuilder().setStart(start).setHardState(hardState);
            if (reset != null) {
                first.setReset(reset);
            }
            append(file, first.addAllEntries(entries).build());
            file.sync();
            disk.rename(temporary, segment.name());
            disk.syncDirectory();
        } catch (IOException | RuntimeException e) {
            segments.remove(segment);
            end = endBefore;
            file.close();
            // Unless it is deleted, the next start would replay this segment after newer records.
            pendingDeletes.add(temporary);
            pendingDeletes.add(segment.name());
            torn = true;
            throw e;
        }
        EncryptedFrameFile before = current;
        current = file;
        syncedBytes = file.size();
        syncedHardState = hardState;
        syncedEnd = end;
        if (before != null) {
            before.close();
        }
    }

    private void quarantine(List<Long> numbers, Loaded loaded) throws IOException {
        segments.clear();
        segments.add(new Segment(numbers.getLast(), 0));
        beginSegment(loaded.start(), loaded.start(), loaded.entries());
        segments.removeFirst();
        for (long number : numbers) {
            if (disk.list().contains(name(number))) {
                disk.rename(name(number), "damaged-" + name(number));
            }
        }
        disk.syncDirectory();
    }

    private EncryptedFrameFile requireCurrent() {
        EncryptedFrameFile file = current;
        if (file == null) {
            throw new IllegalStateException("the log is closed");
        }
        return file;
    }

    private static RaftLogStart position(RaftEntry entry) {
        return RaftLogStart.newBuilder()
                .setIndex(entry.getIndex())
                .setTerm(entry.getTerm())
                .build();
    }

    private static String name(long number) {
        return String.format("%s%012d", PREFIX, number);
    }

    private static long number(String name) {
        return name.matches("log-\\d{12}") ? Long.parseLong(name.substring(PREFIX.length())) : 0;
    }

    /** Replays the records of all segments in order. */
    private static final class Reader {
        private RaftHardState hardState = RaftHardState.getDefaultInstance();
        private @Nullable RaftLogStart start;
        private final List<RaftEntry> entries = new ArrayList<>();
        private final List<String> notes = new ArrayList<>();

        private Loaded loaded() {
            RaftLogStart from = start == null ? RaftLogStart.getDefaultInstance() : start;
            return new Loaded(hardState, from, List.copyOf(entries), List.copyOf(notes));
        }

        private Segment readSegment(EncryptedFrameFile file, long number, boolean isLast) throws IOException {
            Segment segment = new Segment(number, 0);
            byte[] bytes = file.readAll();
            int offset = file.headerBytes();
            while (offset < bytes.length) {
                Frame frame;
                try {
                    frame = file.decode(bytes, offset, bytes.length, offset);
                } catch (BadFrameException e) {
                    if (!isLast || offset == file.headerBytes() || wasSynced(bytes, offset)) {
                        throw EncryptedFrameFile.corrupt(file.location(), offset, String.valueOf(e.getMessage()));
                    }
                    notes.add(file.location() + " ended with a torn write of " + (bytes.length - offset) + " bytes ("
                            + e.getMessage() + " at offset " + offset + "): truncated, no acknowledged entry was lost");
                    file.truncate(offset);
                    break;
                }
                applyRecord(file, frame, segment);
                offset = Math.toIntExact(frame.end());
            }
            if (offset == file.headerBytes()) {
                throw EncryptedFrameFile.corrupt(file.location(), offset, "the first record is missing");
            }
            if (isLast) {
                // A killed process leaves its last writes in the page cache, and this manager will acknowledge them.
                file.sync();
            }
            return segment;
        }

        /** Returns whether a later record says that the bytes at the offset were on stable storage. */
        private static boolean wasSynced(byte[] bytes, int offset) {
            for (int position = offset + 1; position < bytes.length; position++) {
                if (EncryptedFrameFile.provesSynced(bytes, position, offset)) {
                    return true;
                }
            }
            return false;
        }

        private void applyRecord(EncryptedFrameFile file, Frame frame, Segment segment) throws RaftStorageException {
            RaftRecord record;
            try {
                record = RaftRecord.parseFrom(frame.payload());
            } catch (InvalidProtocolBufferException e) {
                throw EncryptedFrameFile.corrupt(file.location(), frame.offset(), "failed to parse record");
            }
            if (record.hasStart()) {
                if (start == null) {
                    start = record.getStart();
                }
                segment.lastIndex =
                        Math.max(segment.lastIndex, record.getStart().getIndex());
            }
            if (record.hasHardState()) {
                hardState = record.getHardState();
            }
            if (record.hasReset()) {
                start = record.getReset();
                entries.clear();
            }
            for (RaftEntry entry : record.getEntriesList()) {
                add(file, frame, entry);
                segment.lastIndex = Math.max(segment.lastIndex, entry.getIndex());
            }
        }

        private void add(EncryptedFrameFile file, Frame frame, RaftEntry entry) throws RaftStorageException {
            long from = start == null ? 0 : start.getIndex();
            if (entry.getIndex() <= from) {
                // Replaces an entry in a deleted segment, which a snapshot covers.
                entries.clear();
                start = position(entry);
                return;
            }
            long place = entry.getIndex() - from - 1;
            if (place > entries.size()) {
                throw EncryptedFrameFile.corrupt(
                        file.location(),
                        frame.offset(),
                        "entries " + (from + entries.size() + 1) + " to " + (entry.getIndex() - 1) + " are missing");
            }
            entries.subList((int) place, entries.size()).clear();
            entries.add(entry);
        }
    }
}
