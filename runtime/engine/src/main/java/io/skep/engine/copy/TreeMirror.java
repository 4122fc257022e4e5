package io.skep.engine.copy;

import io.skep.engine.record.TreeChange;
import io.skep.engine.record.TreeEntry;
import io.skep.linux.FileStatus;
import io.skep.linux.OpenDirectory;
import io.skep.linux.OpenFile;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.Collection;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * Copies trees within one host, in passes like a {@link TreeSender}. It hashes nothing, and uses reflinks where the
 * file system has them. For use by one platform thread; interrupting that cancels the copy.
 */
public final class TreeMirror implements Closeable {
    private final SortedMap<String, Path> roots;
    private final Path directory;
    private final LiveStability stability;
    private final SpaceGuard space;
    private final TreeWriter writer;
    private final Selection selection;
    private TreeManifest copied;

    /** What a mirror takes of its trees. Each path starts with the name of its tree. */
    interface Selection {
        default boolean omits(String path) {
            return false;
        }

        /** Returns false for a file whose copy gets only its size and metadata. */
        default boolean takesContent(String path, FileStatus status) {
            return true;
        }
    }

    /**
     * Creates a mirror.
     *
     * @param roots the directories or files, by the names of their copies
     * @param directory an empty directory for the copies; nothing else may write to it
     * @param clock the host's clock, from which the kernel sets file times
     */
    public TreeMirror(SortedMap<String, Path> roots, Path directory, InstantSource clock) throws IOException {
        this(roots, directory, clock, new Selection() {});
    }

    /** Creates a mirror of trees without their holes. Each copy has its tree's index as its name. */
    public static TreeMirror of(List<PartialTree> trees, Path directory) throws IOException {
        SortedMap<String, Path> roots = new TreeMap<>();
        trees.forEach(tree -> roots.put(Integer.toString(roots.size()), tree.entrance()));
        return new TreeMirror(roots, directory, InstantSource.system(), new Selection() {
            @Override
            public boolean omits(String path) {
                return trees.get(Integer.parseInt(path.split("/", 2)[0])).omits(path);
            }
        });
    }

    TreeMirror(SortedMap<String, Path> roots, Path directory, InstantSource clock, Selection selection)
            throws IOException {
        this.selection = selection;
        this.roots = roots;
        this.directory = directory;
        this.stability = new LiveStability(roots.values(), clock);
        this.space = new SpaceGuard(directory, "free up space on this node");
        this.copied = new TreeManifest(directory);
        var _ = copied.finish();
        this.writer = new TreeWriter(directory, roots.keySet(), true);
    }

    /** Measures the trees, and checks that their copies fit. */
    public TreeSize begin() throws IOException {
        TreeSize size = TreeSize.of(roots);
        space.require(cost(size, roots.values(), directory));
        return size;
    }

    /** Returns the number of bytes that a copy of trees of this size writes to a directory. */
    public static long cost(TreeSize size, Collection<Path> roots, Path directory) throws IOException {
        return hasReflinks(roots, directory) ? reflinkCost(size) : size.bytes();
    }

    /** Returns the number of bytes that a copy with reflinks writes. */
    public static long reflinkCost(TreeSize size) {
        return Math.min(size.bytes(), size.files() * SpaceGuard.FILE_BYTES_MIN);
    }

    /** Checks that a copy of this size could be copied back into a directory. */
    public static void requireSpace(Path directory, TreeSize size, String advice) throws IOException {
        new SpaceGuard(directory, advice).require(size.bytes());
    }

    /** Returns whether copies in a directory would share the disk space of their originals. */
    public static boolean hasReflinks(Collection<Path> roots, Path directory) throws IOException {
        for (Path root : roots) {
            if (!Files.getAttribute(root, "unix:dev").equals(Files.getAttribute(directory, "unix:dev"))) {
                return false;
            }
        }
        try (OpenDirectory in = OpenDirectory.of(directory);
                OpenFile original = in.createFile(".original");
                OpenFile clone = in.createFile(".clone")) {
            in.unlink(".original");
            in.unlink(".clone");
            return clone.cloneFrom(original);
        }
    }

    /** Copies what has changed, and waits until it is on disk. The parameters are those of {@link TreeSender#pass}. */
    public void pass(boolean last, Consumer<TreeSize> progress) throws IOException {
        copyChanges(last, progress);
        sync();
    }

    /** The part of a pass that reads the trees. */
    public void copyChanges(boolean last, Consumer<TreeSize> progress) throws IOException {
        TreeManifest next = new TreeManifest(directory);
        try (TreeManifest previous = copied) {
            copied = next;
            try (TreeScanner scanner = new TreeScanner(
                    previous, next, directory, last ? (_, _) -> false : stability, new LocalChanges(), progress)) {
                scanner.omit(selection::omits);
                var _ = scanner.scan(roots, last);
            }
        }
    }

    /** Waits until the copies are on disk. */
    public void sync() throws IOException {
        writer.sync();
    }

    private final class LocalChanges implements TreeScanner.Changes {
        @Override
        public void accept(TreeChange change) throws IOException {
            space.beforeWrite(0);
            writer.apply(change);
        }

        @Override
        public boolean copy(OpenFile file, TreeEntry entry, boolean exists) throws IOException {
            if (selection.takesContent(TreePaths.decode(entry.getPath()), file.status())) {
                writer.copy(file, entry, exists, space);
            } else {
                TreeEntry hollow = entry.toBuilder().setSparse(true).build();
                accept((exists
                                ? TreeChange.newBuilder().setPatch(hollow)
                                : TreeChange.newBuilder().setCreate(hollow))
                        .build());
                writer.apply(TreeChange.newBuilder().setClose(true).build());
            }
            return true;
        }
    }

    @Override
    public void close() throws IOException {
        try (writer) {
            copied.close();
        }
    }
}
