package io.skep.engine.copy;

import com.google.protobuf.ByteString;
import io.skep.engine.record.TreeChange;
import io.skep.engine.record.TreeEntry;
import io.skep.linux.DiskSync;
import io.skep.linux.FileStatus;
import io.skep.linux.OpenFile;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Objects;
import java.util.Set;

/**
 * Collects a root's tree as it is before a commit that empties it. Files that the commit unlinks get a hard link, so
 * that a wiped library needs neither time nor space. The others are copied, because the tree goes on changing.
 */
final class EmptiedFiles {
    /** If more than this is left, the files that stay as they are are left out. */
    private static final long UNCHANGED_BYTES_MAX = 256L << 20;

    private static final String NAME = "emptied";

    private final TreeWriter tree;
    private final TreeWriter kept;
    private final SpaceGuard space;

    private EmptiedFiles(TreeWriter tree, TreeWriter kept, SpaceGuard space) {
        this.tree = tree;
        this.kept = kept;
        this.space = space;
    }

    /** It lies among the staged rounds, so the next pass deletes what an interrupted one has collected. */
    static Path path(StandbyRoot root) {
        return root.staging().resolve(NAME);
    }

    static void collect(StandbyRoot root) throws IOException {
        boolean whole = root.record().getRoundsList().getLast().getEnd().getBytes() <= UNCHANGED_BYTES_MAX;
        try (TreeWriter tree = new TreeWriter(root.directory(), Set.of(TrackedTree.NAME), true);
                TreeWriter kept = new TreeWriter(root.staging(), Set.of(NAME), true)) {
            EmptiedFiles files = new EmptiedFiles(tree, kept, root.space());
            ByteString top = TreePaths.encode(TrackedTree.NAME);
            FileStatus status = Objects.requireNonNull(tree.find(top));
            for (RoundJournal round : root.rounds()) {
                if (whole) {
                    // A renamed file lives on under its new name.
                    round.read(change -> files.add(change.getReuse().getFrom(), false));
                }
                round.read(change -> {
                    if (!change.hasMetadata()) {
                        files.add(RoundJournal.path(change), !change.hasPatch());
                    }
                });
            }
            if (whole || !status.isDirectory()) {
                files.add(top, false);
            } else {
                files.createDirectory(describe(tree.locate(top), status));
            }
        }
        DiskSync.fileSystem(root.staging());
    }

    private void add(ByteString path, boolean link) throws IOException {
        FileStatus status = path.isEmpty() ? null : tree.find(path);
        if (status == null) {
            return;
        }
        String name = TreePaths.decode(path);
        for (int slash = name.indexOf('/'); slash >= 0; slash = name.indexOf('/', slash + 1)) {
            ByteString parent = TreePaths.encode(name.substring(0, slash));
            FileStatus directory = Objects.requireNonNull(tree.find(parent));
            createDirectory(describe(tree.locate(parent), directory));
        }
        add(tree.locate(path), status, link);
    }

    private void add(TreeWalker.Location location, FileStatus status, boolean link) throws IOException {
        TreeEntry entry = describe(location, status);
        if (status.isDirectory()) {
            createDirectory(entry);
            TreeWalker.visitChildren(location, (child, itsStatus) -> add(child, itsStatus, link));
            kept.apply(TreeChange.newBuilder().setMetadata(entry).build());
        } else if (kept.find(entry.getPath()) != null) {
            return;
        } else if (!status.isRegularFile()) {
            kept.apply(TreeChange.newBuilder().setCreate(entry).build());
        } else if (link) {
            TreeWalker.Location target = kept.locate(entry.getPath());
            target.parent().createLink(target.name(), location.parent(), location.name());
        } else {
            try (OpenFile file = Objects.requireNonNull(location.parent().openFile(location.name(), false))) {
                kept.copy(file, entry, false, space);
            }
        }
    }

    private void createDirectory(TreeEntry entry) throws IOException {
        if (kept.find(entry.getPath()) == null) {
            kept.apply(TreeChange.newBuilder().setCreate(entry).build());
            kept.apply(TreeChange.newBuilder().setMetadata(entry).build());
        }
    }

    private static TreeEntry describe(TreeWalker.Location location, FileStatus status) throws IOException {
        return ReplacedFileKeeper.describe(NAME, location, status);
    }
}
