package io.skep.engine.volume.shipped;

import io.skep.common.files.FileTree.Entry;
import io.skep.common.files.FileTree.Kind;
import io.skep.linux.FileStatus;
import io.skep.linux.LinuxException;
import io.skep.linux.OpenDirectory;
import java.io.Closeable;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** Compares the entries of an index, in their order, with the files of a volume. */
final class TreeComparison implements Closeable {
    enum State {
        /** The volume has this content. */
        SAME,
        /** The version has not changed the file since it was shipped, so its content was not read. */
        SHIPPED,
        NEW,
        /** It was shipped before, and the application has deleted it. */
        DELETED,
        /** The volume has an unmodified file from another version. */
        OUTDATED,
        /** The volume has other content, which was not shipped. */
        CHANGED,
        /** One of its parents is not a directory. */
        BLOCKED
    }

    /**
     * An entry and what the volume has at its path.
     *
     * @param mark of the volume's file
     * @param inAppliedVersion whether the volume's present version could bring that file back
     */
    record Difference(
            Entry entry,
            State state,
            @Nullable FileStatus status,
            @Nullable FileMark mark,
            boolean inAppliedVersion) {
        static Difference absent(Entry entry, State state) {
            return new Difference(entry, state, null, null, false);
        }
    }

    private final VolumeFiles files;
    private final boolean readsAll;
    private final EarlierIndexes earlier;
    private @Nullable String emptyDirectory;

    /**
     * Starts a comparison.
     *
     * @param applied the version that the volume has, or null to treat all absent files as new
     * @param readsAll whether to read a file even if its mark matches the entry
     */
    TreeComparison(VolumeFiles files, @Nullable AppliedVersion applied, boolean readsAll) {
        this.files = files;
        this.readsAll = readsAll;
        this.earlier = new EarlierIndexes(files.path(), applied);
    }

    /** Treats a directory as empty from now on, because a new one takes its place. */
    void assumeEmpty(String directory) {
        if (emptyDirectory == null || !VolumeFiles.isWithin(directory, emptyDirectory)) {
            emptyDirectory = directory;
        }
    }

    /** Compares an entry other than the root. */
    Difference compare(Entry entry) throws IOException {
        FileMark.checkInterrupted();
        Entry before = earlier.shipped(entry.path());
        Difference absent = Difference.absent(entry, before == null ? State.NEW : State.DELETED);
        if (emptyDirectory != null && VolumeFiles.isWithin(entry.path(), emptyDirectory)) {
            return Difference.absent(entry, State.NEW);
        }
        String name = VolumeFiles.name(entry.path());
        try {
            OpenDirectory parent = files.find(VolumeFiles.parent(entry.path()));
            FileStatus status = parent == null ? null : parent.find(name);
            if (parent == null || status == null) {
                return absent;
            }
            FileMark mark = FileMark.read(parent, name);
            return new Difference(
                    entry,
                    state(entry, before, parent, status, mark),
                    status,
                    mark,
                    earlier.ofVersion(entry.path()) != null);
        } catch (VolumeFiles.BlockedException e) {
            return Difference.absent(entry, State.BLOCKED);
        } catch (LinuxException e) {
            // The application has just deleted or replaced the file.
            if (e.errno() == LinuxException.ENOENT || e.errno() == LinuxException.EINVAL) {
                return Difference.absent(entry, State.DELETED);
            }
            throw e;
        }
    }

    private State state(
            Entry entry, @Nullable Entry before, OpenDirectory parent, FileStatus status, @Nullable FileMark mark)
            throws IOException {
        if (status.isDirectory()) {
            return entry.kind() == Kind.DIRECTORY ? State.SAME : State.CHANGED;
        }
        FileMark wanted = FileMark.of(entry);
        if (!readsAll && wanted.equals(mark)) {
            return State.SHIPPED;
        }
        if (status.isRegularFile()
                && mark == null
                && status.sizeBytes() != entry.size()
                && (before == null || status.sizeBytes() != before.size())) {
            return State.CHANGED;
        }
        FileMark actual = FileMark.measure(parent, VolumeFiles.name(entry.path()), status);
        if (actual.hasContentOf(wanted)) {
            return actual.equals(mark) && !actual.equals(wanted) ? State.OUTDATED : State.SAME;
        }
        // A file loses its mark when it is rewritten, even with the same content.
        return actual.hasContentOf(mark) || (mark == null && before != null && actual.hasContentOf(FileMark.of(before)))
                ? State.OUTDATED
                : State.CHANGED;
    }

    @Override
    public void close() throws IOException {
        earlier.close();
    }
}
