package io.skep.engine.workspace;

import io.skep.common.Digests;
import io.skep.engine.volume.Volumes;
import io.skep.engine.workspace.BuildWorkspace.CacheRecord;
import io.skep.linux.AtomicFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Directories that persist across builds: cache mounts, such as a package manager's downloads, and copies of clients'
 * local sources.
 *
 * <p>When a build releases a directory and the total size exceeds the configured limit, the least recently used ones
 * are evicted. A directory in use is never evicted. Creation and deletion are atomic, even if the engine is killed.
 */
public final class CacheDirectories {
    private static final Logger LOG = LoggerFactory.getLogger(CacheDirectories.class);
    private static final String UNFINISHED = "unfinished-";
    private static final String COPY = "copy-";

    private final Path root;
    private final InstantSource clock;
    private final long bytesMax;

    /** Total size of all directories at the last measurement. */
    private long bytes;

    /** The number of current users of each directory. */
    private final Map<String, Integer> users = new HashMap<>();

    /** The size of each directory after its last use, so that a build measures only those it used. */
    private final Map<Path, Long> sizes = new HashMap<>();

    /** The state of each local source copy, by path. */
    private final Map<Path, LocalSourceCopy.State> states = new ConcurrentHashMap<>();

    public CacheDirectories(Path root, InstantSource clock, long bytesMax) {
        this.bytesMax = bytesMax;
        this.root = root;
        this.clock = clock;
    }

    /** Removes the directories that a killed engine was creating or deleting. */
    public void removeIncomplete() throws IOException {
        for (Path each : list()) {
            if (name(each).startsWith(UNFINISHED)) {
                AtomicFiles.deleteTree(each);
            }
        }
    }

    private static String name(Path path) {
        return String.valueOf(path.getFileName());
    }

    private List<Path> list() throws IOException {
        List<Path> found = new ArrayList<>();
        try (DirectoryStream<Path> each = Files.newDirectoryStream(root)) {
            each.forEach(found::add);
        } catch (NoSuchFileException e) {
            // No build has used a cache directory yet.
        }
        return found;
    }

    /**
     * Acquires a cache mount directory. The caller must close it.
     *
     * @param id the cache key
     * @param isFresh whether it must be new; an unused directory with this id is deleted
     * @param initializer populates a new directory
     */
    BuildWorkspace.CacheDirectory acquire(
            String id, BuildWorkspace.CacheRequest request, boolean isFresh, Initializer initializer)
            throws IOException, InterruptedException {
        return acquireNamed(digest(id), request, isFresh, initializer);
    }

    /** Populates a new cache directory. */
    @FunctionalInterface
    interface Initializer {
        void fill(Path directory) throws IOException;
    }

    /** Acquires the copy of a client's source directory for the exclusive use of one build. */
    LocalSourceCopy acquireCopy(String displayName, String id) throws IOException, InterruptedException {
        BuildWorkspace.CacheRequest request =
                new BuildWorkspace.CacheRequest(displayName, BuildWorkspace.Sharing.PRIVATE, 0755, 0, 0);
        BuildWorkspace.CacheDirectory taken = acquireNamed(COPY + digest(id), request, false, directory -> {});
        Optional<LocalSourceCopy.State> before = Optional.ofNullable(states.remove(taken.path()));
        return new LocalSourceCopy() {
            @Override
            public Path path() {
                return taken.path();
            }

            @Override
            public Optional<State> previousState() {
                return before;
            }

            @Override
            public void recordState(State state) {
                states.put(path(), state);
            }

            @Override
            public void close() throws IOException {
                taken.close();
            }
        };
    }

    private static String digest(String id) {
        return Digests.of(id.getBytes(StandardCharsets.UTF_8)).substring("sha256:".length()) + "-";
    }

    private synchronized BuildWorkspace.CacheDirectory acquireNamed(
            String start, BuildWorkspace.CacheRequest request, boolean isFresh, Initializer initializer)
            throws IOException, InterruptedException {
        int number = 0;
        while (users.containsKey(start + number)) {
            if (request.sharing() == BuildWorkspace.Sharing.LOCKED) {
                wait();
            } else if (request.sharing() == BuildWorkspace.Sharing.SHARED && !isFresh) {
                break;
            } else {
                number++;
            }
        }
        String name = start + number;
        Path directory = root.resolve(name);
        if (isFresh && Files.exists(directory)) {
            delete(directory);
        }
        if (!Files.exists(directory)) {
            create(directory, request, initializer);
        }
        users.merge(name, 1, Integer::sum);
        return new BuildWorkspace.CacheDirectory() {
            @Override
            public Path path() {
                return directory.resolve("files");
            }

            @Override
            public void close() throws IOException {
                release(directory);
            }
        };
    }

    private void create(Path directory, BuildWorkspace.CacheRequest request, Initializer initializer)
            throws IOException {
        Path made = Files.createDirectories(root.resolve(UNFINISHED + UUID.randomUUID()));
        Files.writeString(made.resolve("id"), request.id());
        Path files = Files.createDirectory(made.resolve("files"));
        initializer.fill(files);
        Files.setAttribute(files, "unix:uid", request.user());
        Files.setAttribute(files, "unix:gid", request.group());
        Files.setAttribute(files, "unix:mode", request.mode());
        Files.move(made, directory, StandardCopyOption.ATOMIC_MOVE);
    }

    private void delete(Path directory) throws IOException {
        Path gone = root.resolve(UNFINISHED + UUID.randomUUID());
        Files.move(directory, gone, StandardCopyOption.ATOMIC_MOVE);
        sizes.remove(directory);
        states.remove(directory.resolve("files"));
        AtomicFiles.deleteTree(gone);
    }

    private synchronized void release(Path directory) throws IOException {
        users.computeIfPresent(name(directory), (name, count) -> count == 1 ? null : count - 1);
        notifyAll();
        sizes.remove(directory);
        Files.setLastModifiedTime(directory, FileTime.from(clock.instant()));
        List<CacheRecord> all = all();
        for (CacheRecord each : all) {
            if (bytes > bytesMax && !users.containsKey(each.id())) {
                delete(root.resolve(each.id()));
                bytes -= each.sizeBytes();
            }
        }
    }

    /** Deletes the matching directories that are not in use, and returns their records. */
    public synchronized List<CacheRecord> prune(Predicate<CacheRecord> unwanted) {
        List<CacheRecord> forgotten = new ArrayList<>();
        for (CacheRecord each : all()) {
            if (unwanted.test(each) && !users.containsKey(each.id())) {
                try {
                    delete(root.resolve(each.id()));
                    forgotten.add(each);
                } catch (IOException e) {
                    LOG.warn("build cache: failed to remove directory {}: {}", root.resolve(each.id()), e.getMessage());
                }
            }
        }
        return forgotten;
    }

    private long sizeBytes(Path directory) throws IOException {
        Long size = sizes.get(directory);
        if (size == null) {
            Path files = directory.resolve("files");
            LocalSourceCopy.State state = states.get(files);
            size = state == null ? Volumes.sizeBytes(files) : state.sizeBytes();
            sizes.put(directory, size);
        }
        return size;
    }

    /** Returns how much of the size limit is left for cached layers. */
    synchronized long bytesLeft() {
        return Math.max(0, bytesMax - bytes);
    }

    /** Lists the cache directories, least recently used first. */
    public synchronized List<CacheRecord> all() {
        List<CacheRecord> all = new ArrayList<>();
        try {
            for (Path each : list()) {
                if (!name(each).startsWith(UNFINISHED)) {
                    boolean isCopy = name(each).startsWith(COPY);
                    all.add(new CacheRecord(
                            name(each),
                            isCopy ? "source.local" : "exec.cachemount",
                            (isCopy ? "local source for " : "cached mount ") + Files.readString(each.resolve("id")),
                            sizeBytes(each),
                            Files.getLastModifiedTime(each).toInstant()));
                }
            }
        } catch (IOException e) {
            LOG.warn("build cache: failed to list directories in {}: {}", root, e.getMessage());
        }
        all.sort(Comparator.comparing(CacheRecord::created));
        bytes = all.stream().mapToLong(CacheRecord::sizeBytes).sum();
        return all;
    }
}
