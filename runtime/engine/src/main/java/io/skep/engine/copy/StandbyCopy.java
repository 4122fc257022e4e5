package io.skep.engine.copy;

import com.google.protobuf.ByteString;
import io.skep.engine.record.StandbyCopyRecord;
import io.skep.engine.record.StandbyCopyRecord.DamageExtent;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The target of a periodic copy, whose source is a {@link CopyRefresher}: plain trees that are all of one pass. A pass
 * stages its changes beside them, commits by replacing one file, and then applies them. After a crash, the next call
 * finishes a committed pass, and the next pass continues any other.
 *
 * <p>All state is on disk. Calls must not overlap, and need a platform thread.
 */
public final class StandbyCopy {
    /** The trees and their sizes by the names of their roots, and the label of the last pass that changed them. */
    public record Contents(ByteString label, SortedMap<String, Path> trees, Map<String, TreeSize> sizes) {}

    /** How the copy differs from its last pass. The text names one file. */
    public record Damage(DamageExtent extent, String text) {}

    /** Has the last word on a pass that changes the copy. */
    @FunctionalInterface
    public interface CommitGate {
        /** Called when everything is staged. If it throws, the copy stays as it is. */
        void beforeCommit() throws IOException;
    }

    /** Takes the former files of a root that was emptied or replaced on the source. */
    @FunctionalInterface
    public interface EmptiedKeeper {
        /**
         * Called after the gate, just before the commit. If it throws, the copy stays as it is.
         *
         * @param files a directory or file in the root's directory, to be renamed; null if the copy had no files
         * @param bytes the size of the root before the pass
         */
        void keep(String root, @Nullable Path files, long bytes) throws IOException;
    }

    private final Path directory;

    private StandbyCopy(Path directory) {
        this.directory = directory;
    }

    /** Opens the copy in a directory, which is created when it is first needed. */
    public static StandbyCopy open(Path directory) {
        return new StandbyCopy(directory);
    }

    private StandbyLedger recover() throws IOException {
        StandbyLedger ledger = StandbyLedger.load(directory);
        ledger.finishCommit();
        return ledger;
    }

    /**
     * Stores a root in a private directory on any file system, unless it has a place already. Returns its tree. If that
     * directory has disappeared, the root starts empty, so check first that its disk is mounted.
     */
    public Path place(String root, Path rootDirectory) throws IOException {
        return place(StandbyLedger.load(directory), root, rootDirectory).tree();
    }

    private static StandbyRoot place(StandbyLedger ledger, String name, @Nullable Path rootDirectory)
            throws IOException {
        if (rootDirectory != null && ledger.root(name).directory().equals(rootDirectory)) {
            CopyDirectories.create(rootDirectory);
        }
        ledger.finishCommit();
        if (!ledger.record().containsRoots(name)) {
            CopyDirectories.create(rootDirectory == null ? ledger.root(name).directory() : rootDirectory);
            ledger.save(
                    name,
                    StandbyCopyRecord.Root.newBuilder()
                            .setDirectory(rootDirectory == null ? "" : rootDirectory.toString()));
        }
        return ledger.root(name);
    }

    /**
     * Lets a root start from an existing tree, which the caller renames to the returned path before the next pass. It
     * has no effect on a root that is part of the copy already.
     *
     * @param rootDirectory see {@link #place}; null for the copy's own directory
     * @param keepDirectory an unused path on the same file system. It gets the files that the first commit replaces or
     *     deletes, or the whole tree if the root is deleted before that.
     */
    public Path seed(String root, @Nullable Path rootDirectory, Path keepDirectory) throws IOException {
        StandbyLedger ledger = StandbyLedger.load(directory);
        StandbyRoot placed = place(ledger, root, rootDirectory);
        if (!placed.isCommitted() && placed.record().getKeepDirectory().isEmpty()) {
            if (Files.isRegularFile(keepDirectory)
                    || !CopyDirectories.list(keepDirectory).isEmpty()) {
                throw new IOException("cannot keep the old data of " + root + " in " + keepDirectory
                        + ", which has other files; move them away");
            }
            ledger.save(root, placed.record().toBuilder().setKeepDirectory(keepDirectory.toString()));
        }
        return placed.tree();
    }

    /**
     * Receives one pass, and returns whether it changed the copy.
     *
     * @param roots the same as the source's; the commit deletes any others
     */
    public boolean receive(Set<String> roots, CommitGate gate, EmptiedKeeper keeper, InputStream in, OutputStream out)
            throws IOException {
        return new StandbyPass(recover(), new TreeSet<>(roots), keeper, in, out).receive(gate);
    }

    /** Returns whether a root has a file that is neither empty nor hidden. */
    public boolean hasContent(String root) throws IOException {
        try (TrackedTree tracked = recover().root(root).track()) {
            return EmptiedTrees.hasContent(tracked.manifest());
        }
    }

    /** Returns the copy; empty before the first commit, and while it is known to be damaged. */
    public Optional<Contents> complete() throws IOException {
        StandbyLedger ledger = recover();
        return ledger.record().getDamage().isEmpty() ? contents(ledger) : Optional.empty();
    }

    /** Returns the copy, whether or not it is damaged; empty before the first commit. */
    public Optional<Contents> committed() throws IOException {
        return contents(recover());
    }

    /** Returns the damage that a pass or {@link #verify} has found. */
    public Optional<Damage> damage() throws IOException {
        StandbyCopyRecord record = recover().record();
        return record.getDamage().isEmpty()
                ? Optional.empty()
                : Optional.of(new Damage(record.getDamageExtent(), record.getDamage()));
    }

    private static Optional<Contents> contents(StandbyLedger ledger) throws IOException {
        SortedMap<String, Path> trees = new TreeMap<>();
        Map<String, TreeSize> sizes = new TreeMap<>();
        for (StandbyRoot root : ledger.committedRoots()) {
            trees.put(root.name(), root.tree());
            sizes.put(root.name(), root.size());
        }
        return trees.isEmpty()
                ? Optional.empty()
                : Optional.of(new Contents(ledger.record().getLabel(), trees, sizes));
    }

    /** Checks the status of every file, and describes the damage if something else has changed the copy. */
    public Optional<String> verify() throws IOException {
        StandbyLedger ledger = recover();
        var _ = ledger.inspect(
                ledger.committedRoots().stream().map(StandbyRoot::name).toList());
        return Optional.of(ledger.record().getDamage()).filter(damage -> !damage.isEmpty());
    }

    /** Deletes a copy with all its roots, but no other files in their directories. It needs no free space. */
    public static void delete(Path directory) throws IOException {
        StandbyLedger.delete(directory);
    }
}
