package io.skep.engine.copy;

import com.google.protobuf.ByteString;
import io.skep.engine.record.StoredManifest;
import io.skep.engine.record.TreeChange;
import io.skep.engine.record.TreeEntry;
import io.skep.linux.FileStatus;
import io.skep.linux.OpenFile;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * One root of a periodic copy, on either side, with the stored manifest that its scans start from. Each root has its
 * own manifest, so that a busy database does not rewrite that of an idle library.
 */
final class TrackedTree implements Closeable {
    /** The name of the root in all paths. */
    static final String NAME = "data";

    private final SortedMap<String, Path> roots;
    private final Path directory;
    private final TreeManifestStore store;
    private TreeManifest manifest;
    private @Nullable ChangeFinder finder;
    private BitSet changed = new BitSet();

    /** Starts from the newest manifest in a directory, or from an empty one. */
    TrackedTree(Path root, Path directory) throws IOException {
        this.roots = new TreeMap<>(Map.of(NAME, root));
        this.directory = directory;
        this.store = new TreeManifestStore(directory);
        Optional<StoredManifest> latest = store.latest(_ -> true);
        TreeManifest opened = latest.isPresent() ? store.open(latest.get()) : null;
        this.manifest = opened == null ? TreeManifest.discarding() : opened;
    }

    TreeManifestStore store() {
        return store;
    }

    TreeManifest manifest() {
        return manifest;
    }

    TreeSize measure() throws IOException {
        return TreeSize.of(roots);
    }

    /** Continues from the stored manifest with a digest; returns false if there is none. */
    boolean select(ByteString digest) throws IOException {
        if (manifest.digest().equals(digest)) {
            return true;
        }
        Optional<StoredManifest> stored = store.latest(digest::equals);
        return stored.isPresent() && open(stored.get());
    }

    /** Saves a finished manifest, and continues from it. The caller still closes it. */
    void advance(TreeManifest next) throws IOException {
        store.save(next);
        if (!open(next.stored())) {
            throw new IOException("a file in " + directory + " differs from what was just written; check that disk");
        }
    }

    private boolean open(StoredManifest stored) throws IOException {
        TreeManifest opened = store.open(stored);
        if (opened == null) {
            return false;
        }
        try (TreeManifest _ = manifest) {
            manifest = opened;
            finder = null;
        }
        return true;
    }

    /** Returns whether the tree needs a {@link #scan}. It stores nothing. */
    boolean findChanges(TreeScanner.Stability stability) throws IOException {
        return findChanges(stability, _ -> true);
    }

    /** @param names those that may have changed */
    boolean findChanges(TreeScanner.Stability stability, Predicate<ByteString> names) throws IOException {
        var _ = find(names);
        return manifest.stamps().count() == 0
                || (ChangeFinder.supports(roots.values()) ? !changed.isEmpty() : differs(stability));
    }

    private ChangeFinder find(Predicate<ByteString> names) throws IOException {
        ChangeFinder fresh = new ChangeFinder(manifest.stamps(), roots, ChangeFinder.Purpose.REFRESH, names);
        changed = fresh.find();
        finder = fresh;
        return fresh;
    }

    /** Writes the next manifest, with the changes that were last found. */
    void scan(
            TreeManifest next,
            TreeScanner.Stability stability,
            TreeScanner.Changes changes,
            Consumer<TreeSize> progress)
            throws IOException {
        try (RenamedFiles renamed = new RenamedFiles(manifest, directory);
                TreeScanner scanner = new TreeScanner(manifest, next, directory, stability, changes, progress)) {
            renamed.index((finder == null ? find(_ -> true) : finder).missing());
            finder = null;
            var _ = scanner.scan(roots, changed, renamed);
        }
    }

    private boolean differs(TreeScanner.Stability stability) throws IOException {
        Trial trial = new Trial(stability);
        try (TreeManifest next = TreeManifest.discarding();
                TreeScanner scanner = new TreeScanner(manifest, next, directory, trial, trial, _ -> {})) {
            return !scanner.scan(roots, changed, null).equals(manifest.digest());
        } catch (ScanNeededException e) {
            return true;
        }
    }

    /** Ends a trial scan at the first change, or at a file that a new stamp would save from being read each time. */
    private record Trial(TreeScanner.Stability stability) implements TreeScanner.Stability, TreeScanner.Changes {
        @Override
        public boolean isStable(FileStatus status, @Nullable OpenFile file) throws IOException {
            boolean due = stability instanceof InexactStability inexact && inexact.isDue(status);
            if (file != null && !due && status.changedNanos() != 0 && stability.isStable(status, null)) {
                throw new ScanNeededException();
            }
            return false;
        }

        @Override
        public boolean isUnchanged(TreeEntry old, FileStatus status) {
            return stability.isUnchanged(old, status);
        }

        @Override
        public void accept(TreeChange change) throws IOException {
            // These two are also emitted for an unchanged tree, so the digest decides.
            if (!change.hasMetadata()
                    && change.getCreate().getMetadata().getHardLinkTo().isEmpty()) {
                throw new ScanNeededException();
            }
        }
    }

    private static final class ScanNeededException extends IOException {
        private static final long serialVersionUID = 1L;
    }

    @Override
    public void close() throws IOException {
        manifest.close();
    }
}
