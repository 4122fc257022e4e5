package io.skep.engine.copy;

import com.google.protobuf.ByteString;
import io.skep.engine.copy.TreeStamps.Stamp;
import io.skep.linux.FileStatus;
import io.skep.linux.LinuxException;
import io.skep.linux.OpenDirectory;
import io.skep.linux.StatusProbe;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds the entries that have changed since their {@link TreeStamps} were taken, with one system call for each, on
 * several threads. It lists no directory, because adding or removing a name changes the directory's ctime.
 *
 * <p>Unlike fanotify and inotify, ctimes have no queue that can overflow, and reveal writes through memory mappings and
 * asynchronous I/O.
 */
final class ChangeFinder {
    /** Network and FUSE file systems may cache or invent ctimes. */
    private static final Set<String> FILE_SYSTEMS = Set.of("ext3", "ext4", "xfs", "btrfs", "f2fs");

    private static final int THREADS_MAX = 4;

    /** Each thread takes this many consecutive entries at a time. */
    private static final int BATCH_ENTRIES = 2048;

    /** What the result is for. */
    enum Purpose {
        /** A pass during which hard links may change, so that it must visit them all. */
        LIVE_PASS,
        /** A pass during which nothing writes. */
        QUIET_PASS,
        /** Like {@link #LIVE_PASS}, but it finds nothing unless there was a write. */
        REFRESH
    }

    private final TreeStamps stamps;
    private final SortedMap<String, Path> roots;
    private final Purpose purpose;
    private final Predicate<ByteString> mayHaveChanged;
    private final AtomicInteger nextBatch = new AtomicInteger();
    private final BitSet missing = new BitSet();

    ChangeFinder(TreeStamps stamps, SortedMap<String, Path> roots, Purpose purpose) {
        this(stamps, roots, purpose, _ -> true);
    }

    /** @param mayHaveChanged rules out stable entries by their names, without a system call */
    ChangeFinder(
            TreeStamps stamps, SortedMap<String, Path> roots, Purpose purpose, Predicate<ByteString> mayHaveChanged) {
        this.mayHaveChanged = mayHaveChanged;
        this.stamps = stamps;
        this.roots = roots;
        this.purpose = purpose;
    }

    static boolean supports(Collection<Path> roots) throws IOException {
        for (Path root : roots) {
            if (!Files.isDirectory(root)
                    || !hasExactTimes(Files.getFileStore(root).type())) {
                return false;
            }
        }
        return true;
    }

    static boolean hasExactTimes(String fileSystemType) {
        return FILE_SYSTEMS.contains(fileSystemType);
    }

    /** Returns the indexes of the stable entries whose paths no longer exist. It works on any file system. */
    BitSet missing() throws IOException {
        if (nextBatch.get() == 0 && stamps.anyStable()) {
            var _ = search();
        }
        return missing;
    }

    /** Returns the indexes of the entries that may have changed, and of the directories above them. */
    BitSet find() throws IOException {
        BitSet changed = new BitSet();
        if (!stamps.anyStable() || !supports(roots.values())) {
            changed.set(0, stamps.count());
            return changed;
        }
        List<Search> searches = search();
        // A pass finds the first name of a file only if it visits all of its names.
        boolean withLinks = purpose == Purpose.LIVE_PASS
                || searches.stream()
                        .anyMatch(
                                search -> purpose == Purpose.REFRESH ? !search.changed.isEmpty() : search.linkChanged);
        for (Search search : searches) {
            changed.or(search.changed);
            if (withLinks) {
                changed.or(search.links);
            }
        }
        return changed;
    }

    private List<Search> search() throws IOException {
        int threads = Math.clamp(
                stamps.count() / BATCH_ENTRIES,
                1,
                Math.min(THREADS_MAX, Runtime.getRuntime().availableProcessors()));
        try (ExecutorService executor = Executors.newThreadPerTaskExecutor(
                Thread.ofPlatform().daemon().name("change-finder").factory())) {
            List<Search> searches = new ArrayList<>();
            for (Future<Search> search : executor.invokeAll(
                    Stream.generate(Search::new).limit(threads).toList())) {
                searches.add(search.get());
                missing.or(searches.getLast().absent);
            }
            return searches;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("the copy was cancelled");
        } catch (ExecutionException e) {
            throw new IOException("failed to find the changed files: " + e.getMessage(), e);
        }
    }

    /** An entry on the path from a root to the current entry. */
    private static final class Level {
        final int index;
        final ByteString name;

        @Nullable
        OpenDirectory opened;

        Level(int index, ByteString name) {
            this.index = index;
            this.name = name;
        }
    }

    /** One thread's work. It reads all stamps to know their paths, and checks those of its batches. */
    private final class Search implements Callable<Search> {
        private final BitSet changed = new BitSet();
        private final BitSet links = new BitSet();
        private final BitSet absent = new BitSet();
        private final List<Level> path = new ArrayList<>();
        private boolean linkChanged;

        @Override
        public Search call() throws IOException {
            TreeStamps.StampReader reader = stamps.read();
            int batch = -1;
            try (StatusProbe probe = new StatusProbe()) {
                for (Stamp stamp = reader.next(); stamp != null; stamp = reader.next()) {
                    leave(stamp.depth());
                    path.add(new Level(reader.index(), stamp.name()));
                    if (reader.index() / BATCH_ENTRIES > batch) {
                        batch = nextBatch.getAndIncrement();
                    }
                    if (reader.index() / BATCH_ENTRIES == batch) {
                        check(stamp, probe);
                    }
                }
            } finally {
                leave(0);
            }
            return this;
        }

        private void check(Stamp stamp, StatusProbe probe) {
            if (!isUnchanged(stamp, probe)) {
                markPath(changed);
                linkChanged = linkChanged || stamp.linked() || mayBeLinkedNow(stamp);
            } else if (stamp.linked()) {
                markPath(links);
            }
        }

        /** A name that the file got during the previous pass was copied as another file, and looks unchanged. */
        private boolean mayBeLinkedNow(Stamp stamp) {
            try {
                FileStatus status =
                        stamp.depth() == 0 ? null : open(stamp.depth() - 1).find(TreePaths.decode(stamp.name()));
                return status != null && !status.isDirectory() && status.links() > 1;
            } catch (LinuxException e) {
                // Its directory may have been renamed.
                return true;
            }
        }

        private boolean isUnchanged(Stamp stamp, StatusProbe probe) {
            if (stamp.changedNanos() == 0) {
                return false;
            } else if (!mayHaveChanged.test(stamp.name())) {
                return true;
            } else if (!read(stamp, probe)) {
                absent.set(path.getLast().index, stamp.depth() > 0);
                return false;
            }
            return probe.inode() == stamp.inode()
                    && probe.changedNanos() == stamp.changedNanos()
                    && (purpose == Purpose.REFRESH
                            || (probe.accessedSeconds() == stamp.accessedSeconds()
                                    && probe.accessedNanos() == stamp.accessedNanos()));
        }

        private boolean read(Stamp stamp, StatusProbe probe) {
            try {
                // A stamp omits a name that is too long for the probe.
                return (stamp.depth() == 0 || stamp.name().isEmpty())
                        ? probe.read(open(0), new byte[] {'.'})
                        : probe.read(open(stamp.depth() - 1), stamp.name().toByteArray());
            } catch (LinuxException e) {
                // Its directory is gone, or the pass will report the error.
                return false;
            }
        }

        private OpenDirectory open(int depth) throws LinuxException {
            Level level = path.get(depth);
            if (level.opened == null) {
                String name = TreePaths.decode(level.name);
                level.opened = depth == 0
                        ? OpenDirectory.of(Objects.requireNonNull(roots.get(name)))
                        : open(depth - 1).openDirectory(name);
            }
            return level.opened;
        }

        private void markPath(BitSet marks) {
            for (int depth = path.size() - 1; depth >= 0 && !marks.get(path.get(depth).index); depth--) {
                marks.set(path.get(depth).index);
            }
        }

        private void leave(int depth) throws LinuxException {
            while (path.size() > depth) {
                OpenDirectory opened = path.removeLast().opened;
                if (opened != null) {
                    opened.close();
                }
            }
        }
    }
}
