package io.skep.engine.copy;

import io.skep.linux.FileNames;
import io.skep.linux.FileStatus;
import io.skep.linux.LinuxFiles;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributeView;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.time.InstantSource;
import java.time.temporal.ChronoField;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.IntStream;

/**
 * A local copy of some trees as of one moment, for restic to read afterwards. Of a tree that restic has read while it
 * was in use, it takes the content only of the files that have changed since. The others are <i>hollow</i>: they have
 * their size and metadata, by which restic finds their content in that first snapshot. For use by one platform thread
 * at a time.
 */
public final class TreeCapture implements Closeable {
    private final List<Source> sources;
    private final Path directory;
    private final Path copies;
    private final TreeMirror mirror;
    /** The files of uploaded trees whose content it has, each by its path in the mirror. */
    private final Set<String> rewritten = new HashSet<>();

    /**
     * A tree to capture.
     *
     * @param uploaded whether restic has read it since its observation
     */
    public record Source(ObservedTree observed, boolean uploaded) {
        Path root() {
            return observed.tree().root();
        }
    }

    /** Prepares a copy in a new directory, in which each tree will be below its absolute path. */
    public TreeCapture(List<Source> sources, Path directory) throws IOException {
        this.sources = sources;
        this.directory = directory;
        this.copies = Files.createDirectories(directory.resolve("copies"));
        SortedMap<String, Path> roots = new TreeMap<>();
        for (Source source : sources) {
            roots.put(Integer.toString(roots.size()), source.observed().tree().entrance());
        }
        // A hard link from a tree that is copied whole must not lead to a hollow file.
        boolean sharesFiles = sources.stream()
                .anyMatch(source -> !source.uploaded() && source.observed().hasHardLinks());
        this.mirror = new TreeMirror(roots, copies, InstantSource.system(), new TreeMirror.Selection() {
            @Override
            public boolean omits(String path) {
                return sourceOf(path).observed().tree().omits(path);
            }

            @Override
            public boolean takesContent(String path, FileStatus status) {
                Source source = sourceOf(path);
                if (!source.uploaded()) {
                    return true;
                } else if (source.observed().isSame(PartialTree.relative(path), status)
                        && !(sharesFiles && status.links() > 1)) {
                    return false;
                }
                rewritten.add(path);
                return true;
            }
        });
    }

    private Source sourceOf(String path) {
        int slash = path.indexOf('/');
        return sources.get(Integer.parseInt(path, 0, slash < 0 ? path.length() : slash, 10));
    }

    public List<Source> sources() {
        return sources;
    }

    /** Copies what has changed, while the trees are in use. */
    public void catchUp() throws IOException {
        mirror.copyChanges(false, _ -> {});
    }

    /** Copies the last changes. Nothing may write to the trees meanwhile. */
    public void freeze() throws IOException {
        for (Source source : sources) {
            source.observed().updateTimes();
        }
        mirror.copyChanges(true, _ -> {});
        // restic may have read such a file amid writes through a memory mapping, which leave its times as they are.
        for (String path : rewritten) {
            Path file = sourceOf(path).root().resolve(FileNames.path(PartialTree.relative(path)));
            try {
                Files.getFileAttributeView(file, BasicFileAttributeView.class, LinkOption.NOFOLLOW_LINKS)
                        .setTimes(null, FileTime.from(Instant.now()), null);
            } catch (IOException _) {
                // It is gone, or on a file system that nothing writes to.
            }
        }
    }

    /** Returns the directory that stands for the host's root. */
    public Path root() {
        return directory.resolve("root");
    }

    /** Returns where {@link #finish} puts a tree. One that was not uploaded is outside the {@link #root}. */
    public Path copyOf(Source source) {
        return source.uploaded()
                ? copyOf(source.root())
                : directory
                        .resolve("whole-" + sources.indexOf(source))
                        .resolve(source.root().getFileName());
    }

    /** Returns the place of a path of the host below the {@link #root}. */
    public Path copyOf(Path path) {
        return root().resolve(Objects.requireNonNull(path.getRoot()).relativize(path));
    }

    /**
     * Puts the trees in their places, and returns the number of hollow files. A file with content gets an mtime that is
     * off by a nanosecond, because restic would otherwise take one with the same size and time for unchanged.
     */
    public long finish() throws IOException {
        Set<Long> filled = new HashSet<>();
        for (String path : rewritten) {
            Path copy = copies.resolve(FileNames.path(path));
            if (isRegularInside(copy)) {
                FileStatus status = FileStatus.of(FileNames.decode(copy), false);
                if (filled.add(status.inode())) {
                    Instant time = status.modified();
                    LinuxFiles.setModified(copy, time.plusNanos(time.get(ChronoField.NANO_OF_SECOND) == 0 ? 1 : -1));
                }
            }
        }
        long[] hollow = {0};
        // An outer tree first, because an inner one goes into its hole.
        for (int index : IntStream.range(0, sources.size())
                .boxed()
                .sorted(Comparator.comparing(each -> sources.get(each).root()))
                .toList()) {
            Path copy = copies.resolve(Integer.toString(index));
            if (Files.notExists(copy)) {
                throw new NoSuchFileException(
                        sources.get(index).root().toString(), null, "it was removed during the backup");
            } else if (sources.get(index).uploaded()) {
                new PartialTree(copy, Set.of()).walk((_, status) -> {
                    hollow[0] += status.isRegularFile() && !filled.contains(status.inode()) ? 1 : 0;
                    return true;
                });
            }
            place(copy, sources.get(index));
        }
        return hollow[0];
    }

    /** The app may have replaced a file's directory with a symbolic link since the file was copied. */
    private boolean isRegularInside(Path copy) throws IOException {
        return Files.isRegularFile(copy, LinkOption.NOFOLLOW_LINKS)
                && copy.toRealPath().equals(copies.toRealPath().resolve(copies.relativize(copy)));
    }

    private void place(Path copy, Source source) throws IOException {
        Path target = copyOf(source);
        if (!source.uploaded()) {
            Files.createDirectories(Objects.requireNonNull(target.getParent()));
            Files.move(copy, target);
            return;
        }
        Path parent = Files.createDirectories(root());
        List<Path> names = new ArrayList<>();
        root().relativize(target).forEach(names::add);
        for (Path name : names.subList(0, names.size() - 1)) {
            parent = parent.resolve(name);
            if (!Files.isDirectory(parent, LinkOption.NOFOLLOW_LINKS)) {
                Files.createDirectory(parent);
            }
        }
        FileTime modified = Files.getLastModifiedTime(parent);
        Files.move(copy, target);
        Files.setLastModifiedTime(parent, modified);
    }

    /** Leaves the directory to its owner. */
    @Override
    public void close() throws IOException {
        mirror.close();
    }
}
