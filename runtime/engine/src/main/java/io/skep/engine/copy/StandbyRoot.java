package io.skep.engine.copy;

import com.google.protobuf.ByteString;
import io.skep.engine.record.StagedRound;
import io.skep.engine.record.StandbyCopyRecord;
import io.skep.engine.record.StoredManifest;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import io.skep.linux.LinuxException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;

/** The directory of one root on the standby: its tree, that tree's manifest, and the staged rounds. */
record StandbyRoot(String name, Path directory, StandbyCopyRecord.Root record) {
    /** Nothing else writes to the tree, and rounds wait for the next tick of the file system's clock. */
    private static final TreeScanner.Stability STABLE = (_, _) -> true;

    private static final long JOURNAL_BYTES_MIN = 64 << 20;
    private static final int NAMES_MAX = 10_000;

    /**
     * What the tree holds.
     *
     * @param firstChange a path whose content has changed since the inspection before, or empty
     * @param firstMetadata likewise, one whose metadata has
     */
    record Inspection(ByteString digest, boolean hasFiles, String firstChange, String firstMetadata) {}

    Path tree() {
        return directory.resolve(TrackedTree.NAME);
    }

    private Path manifests() {
        return directory.resolve("manifests");
    }

    Path staging() {
        return directory.resolve("staged");
    }

    /** Returns whether it was part of the last committed pass. */
    boolean isCommitted() {
        return !record.getDigest().isEmpty();
    }

    SpaceGuard space() throws IOException {
        return new SpaceGuard(directory, "free up space on the standby, or choose another disk for its copy");
    }

    List<RoundJournal> rounds() {
        return record.getRoundsList().stream()
                .map(round -> new RoundJournal(staging(), round))
                .toList();
    }

    long applyBytes() {
        return record.getRoundsList().stream()
                .mapToLong(StagedRound::getApplyBytes)
                .sum();
    }

    /** Returns false if a round is missing, or if failed passes have piled up more changes than starting over costs. */
    boolean canResume() throws IOException {
        long journalBytes = 0;
        long treeBytes = 0;
        for (StagedRound round : record.getRoundsList()) {
            if (!new RoundJournal(staging(), round).exists()) {
                return false;
            }
            journalBytes += round.hasEnd() ? round.getJournalBytes() : 0;
            treeBytes = Math.max(treeBytes, round.getEnd().getBytes());
        }
        return journalBytes <= Math.max(JOURNAL_BYTES_MIN, treeBytes);
    }

    /** A directory on another disk is not created here, because that disk may not be mounted. */
    private void requireDirectory() throws IOException {
        if (record.getDirectory().isEmpty()) {
            CopyDirectories.create(directory);
        } else if (!Files.isDirectory(directory)) {
            throw new IOException(
                    directory + ", with the copy of " + name + ", does not exist; check that its disk is mounted");
        }
    }

    TrackedTree track() throws IOException {
        requireDirectory();
        return new TrackedTree(tree(), manifests());
    }

    TreeSize size() throws IOException {
        StoredManifest.Stamps stamps = new TreeManifestStore(manifests())
                .latest(_ -> true)
                .orElse(StoredManifest.getDefaultInstance())
                .getStamps();
        return new TreeSize(stamps.getDiskBytes(), stamps.getCount());
    }

    /** Updates the manifest, for which it reads the changed files among those with some names. */
    Inspection inspect(Predicate<ByteString> names) throws IOException {
        try (TrackedTree tracked = track()) {
            StringBuilder first = new StringBuilder();
            StringBuilder metadata = new StringBuilder();
            if (tracked.findChanges(STABLE, names)) {
                tracked.store().retain(List.of(tracked.manifest().stored()));
                try (TreeManifest next = tracked.store().create()) {
                    tracked.scan(
                            next,
                            STABLE,
                            change -> {
                                if (first.isEmpty()
                                        && !change.hasMetadata()
                                        && change.getCreate()
                                                .getMetadata()
                                                .getHardLinkTo()
                                                .isEmpty()) {
                                    first.append(TreePaths.decode(RoundJournal.path(change)));
                                } else if (metadata.isEmpty() && change.hasMetadata()) {
                                    metadata.append(TreePaths.decode(
                                            change.getMetadata().getPath()));
                                }
                            },
                            _ -> {});
                    tracked.advance(next);
                }
            }
            tracked.store().retain(List.of(tracked.manifest().stored()));
            return new Inspection(
                    tracked.manifest().digest(), tracked.manifest().hasFiles(), first.toString(), metadata.toString());
        }
    }

    /** Returns at least the names that the rounds change, so that their verification need not check every file. */
    private Predicate<ByteString> changedNames() throws IOException {
        Set<ByteString> names = new HashSet<>();
        for (RoundJournal round : rounds()) {
            if (!round.exists() || applyBytes() > JOURNAL_BYTES_MIN) {
                return _ -> true;
            }
            round.read(change -> {
                if (names.size() < NAMES_MAX) {
                    names.add(TreePaths.lastName(RoundJournal.path(change)));
                    names.add(
                            TreePaths.lastName(change.getCreate().getMetadata().getHardLinkTo()));
                }
            });
        }
        return names.size() < NAMES_MAX ? names::contains : _ -> true;
    }

    /** Applies the rounds that are left, and returns whether the tree is then the committed one. */
    boolean apply(long neededBytes) throws IOException {
        requireDirectory();
        Predicate<ByteString> names = changedNames();
        try {
            for (RoundJournal round : rounds()) {
                if (round.exists()) {
                    round.apply(directory, space(), neededBytes);
                }
                AtomicFiles.deleteTree(round.directory());
            }
        } catch (IOException e) {
            // If someone has changed the tree, no attempt will succeed. The inspection that follows reports that.
            Throwable cause = Objects.requireNonNullElse(e.getCause(), e);
            if (!(cause instanceof TreeWriter.InvalidChangeException
                    || (cause instanceof LinuxException failure && TreeWalker.isReplaced(failure)))) {
                throw e;
            }
        }
        deleteRounds();
        return inspect(names).digest().equals(record.getDigest());
    }

    /** Needs no free space. The journals go first, so that no round is used without its files. */
    void deleteRounds() throws IOException {
        for (RoundJournal round : rounds().reversed()) {
            AtomicFiles.delete(round.file());
        }
        AtomicFiles.deleteTree(staging());
    }

    /** Deletes what the copy has stored, but moves a seed to where its replaced files would have gone. */
    void delete() throws IOException {
        if (!record.getKeepDirectory().isEmpty() && Files.exists(tree(), LinkOption.NOFOLLOW_LINKS)) {
            Path kept = Path.of(record.getKeepDirectory());
            // It has at most copies of files in the tree.
            AtomicFiles.deleteTree(kept);
            Files.move(tree(), kept, StandardCopyOption.ATOMIC_MOVE);
            DiskSync.directory(kept.resolveSibling("."));
        }
        for (Path part : List.of(staging(), tree(), manifests())) {
            AtomicFiles.deleteTree(part);
        }
        CopyDirectories.deleteIfEmpty(directory);
    }
}
