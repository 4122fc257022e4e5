package io.skep.engine.copy;

import com.google.protobuf.ByteString;
import io.skep.engine.record.TreeChange;
import io.skep.engine.record.TreeEntry;
import io.skep.linux.FileStatus;
import io.skep.linux.OpenFile;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Set;

/**
 * Copies the files that changes would overwrite or delete to another directory, under the same relative paths. It runs
 * before the commit and only reads the tree, so it can be repeated.
 */
final class ReplacedFileKeeper implements TreeScanner.Changes {
    private final TreeWriter tree;
    private final TreeWriter kept;
    private final String keptName;
    private final SpaceGuard space;

    private ReplacedFileKeeper(TreeWriter tree, TreeWriter kept, String keptName, SpaceGuard space) {
        this.tree = tree;
        this.kept = kept;
        this.keptName = keptName;
        this.space = space;
    }

    /** Keeps what rounds replace in the tree of a directory. The destination is created only if there is something. */
    static void keep(Path directory, List<RoundJournal> rounds, Path destination) throws IOException {
        Path parent = destination.resolveSibling(".");
        String name = String.valueOf(destination.getFileName());
        try (TreeWriter tree = new TreeWriter(directory, Set.of(TrackedTree.NAME), true);
                TreeWriter kept = new TreeWriter(parent, Set.of(name), true)) {
            SpaceGuard space = new SpaceGuard(parent, "free up space for the old data in " + destination);
            for (RoundJournal round : rounds) {
                round.read(new ReplacedFileKeeper(tree, kept, name, space));
            }
            kept.sync();
        }
    }

    @Override
    public void accept(TreeChange change) throws IOException {
        ByteString path = RoundJournal.path(change);
        FileStatus status = path.isEmpty() || change.hasMetadata() ? null : tree.find(path);
        ByteString linkTo = change.getCreate().getMetadata().getHardLinkTo();
        FileStatus linked = linkTo.isEmpty() ? null : tree.find(linkTo);
        if (status != null && (linked == null || linked.inode() != status.inode())) {
            createParents(TreePaths.decode(path));
            copy(tree.locate(path), status);
        }
    }

    private void createParents(String path) throws IOException {
        for (int slash = path.indexOf('/'); slash >= 0; slash = path.indexOf('/', slash + 1)) {
            ByteString parent = TreePaths.encode(path.substring(0, slash));
            FileStatus status = Objects.requireNonNull(tree.find(parent));
            createDirectory(describe(keptName, tree.locate(parent), status));
        }
    }

    private void createDirectory(TreeEntry entry) throws IOException {
        if (kept.find(entry.getPath()) == null) {
            kept.apply(TreeChange.newBuilder().setCreate(entry).build());
        }
        kept.apply(TreeChange.newBuilder().setMetadata(entry).build());
    }

    private void copy(TreeWalker.Location location, FileStatus status) throws IOException {
        TreeEntry entry = describe(keptName, location, status);
        if (status.isDirectory()) {
            createDirectory(entry);
            TreeWalker.visitChildren(location, this::copy);
            return;
        }
        try (OpenFile file = location.parent().openFile(location.name(), false)) {
            if (file == null) {
                kept.apply(TreeChange.newBuilder().setCreate(entry).build());
            } else {
                kept.copy(file, entry, kept.find(entry.getPath()) != null, space);
            }
        }
    }

    /** Describes an entry of the tree as part of another root. */
    static TreeEntry describe(String keptName, TreeWalker.Location location, FileStatus status) throws IOException {
        return TreeScanner.newEntry(location, status, false)
                .setPath(TreePaths.encode(keptName + location.path().substring(TrackedTree.NAME.length())))
                .setMetadata(TreeScanner.metadata(location, status))
                .build();
    }
}
