package io.skep.engine.copy;

import com.google.common.io.Closer;
import com.google.protobuf.ByteString;
import io.skep.engine.record.StagedRound;
import io.skep.engine.record.TreeChange;
import io.skep.engine.record.TreeEntry;
import io.skep.engine.record.TreeMetadata;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import io.skep.linux.FileStatus;
import io.skep.linux.LinuxException;
import io.skep.linux.StatusProbe;
import java.io.Closeable;
import java.io.FileOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Writes a {@link RoundJournal}. It tries each entry's metadata on the standby's file system first, because after the
 * commit it is too late to refuse a change.
 */
final class RoundStager implements Closeable {
    private static final Set<String> ROOTS = Set.of(TrackedTree.NAME);
    private static final ByteString TRIAL = TreePaths.encode(RoundJournal.FILES + "/trial");

    /** For a directory entry, and the entry in the manifest. */
    private static final int NAME_BYTES = 512;

    private final Path directory;
    private final SpaceGuard space;
    private final FileOutputStream file;
    private final RecordOutput journal;
    private final TreeWriter writer;
    private final TreeWriter tree;
    private final Closer open = Closer.create();
    private final StagedRound.Builder round;
    private String path = "";
    private long files;
    private long applyBytes;
    private @Nullable TreeEntry newFile;

    RoundStager(StandbyRoot root) throws IOException {
        this.round = StagedRound.newBuilder().setNumber(root.record().getRoundsCount());
        this.space = root.space();
        RoundJournal target = new RoundJournal(root.staging(), round.build());
        directory = target.directory();
        AtomicFiles.deleteTree(directory);
        Files.createDirectories(directory.resolve(RoundJournal.FILES));
        try {
            file = open.register(new FileOutputStream(target.file().toFile()));
            journal = new RecordOutput(file);
            writer = open.register(new TreeWriter(directory, Set.of(RoundJournal.FILES), false));
            tree = open.register(new TreeWriter(root.directory(), ROOTS, true));
        } catch (IOException e) {
            open.close();
            throw e;
        }
    }

    void add(TreeChange change) throws IOException {
        space.beforeWrite(change.getWrite().getContent().size());
        try {
            if (newFile == null) {
                prepare(change);
                journal.write(change);
            } else {
                writer.apply(change);
                if (change.hasClose()) {
                    requireStored(newFile);
                    newFile = null;
                }
            }
        } catch (IOException e) {
            // The writer knows only the staged name.
            throw e.getCause() instanceof LinuxException cause ? TreePaths.failure(path, cause) : e;
        }
    }

    private void prepare(TreeChange change) throws IOException {
        if (change.hasWrite() || change.hasZero() || change.hasClose()) {
            // The block may be a hole, or its file system may never overwrite in place.
            applyBytes += change.hasZero()
                    ? TreeScanner.BLOCK_BYTES
                    : change.getWrite().getContent().size();
            return;
        }
        path = TreeWriter.validate(RoundJournal.path(change), ROOTS);
        if (TreePaths.lastName(RoundJournal.path(change)).size() > StatusProbe.NAME_BYTES_MAX) {
            throw new IOException(
                    "the name of " + TreePaths.quote(path) + " is too long for the standby's file system; shorten it");
        }
        FileStatus shared = RoundJournal.sharedFile(change, tree);
        applyBytes += NAME_BYTES + (shared == null ? 0 : shared.allocatedBytes());
        switch (change.getKindCase()) {
            case CREATE -> create(change.getCreate());
            case PATCH -> tryOut(change.getPatch());
            case METADATA -> tryOut(change.getMetadata());
            case REUSE -> {
                var _ = TreeWriter.validate(change.getReuse().getFrom(), ROOTS);
                var _ = nextFile();
                round.setReusesFiles(true);
            }
            default -> {}
        }
    }

    private void create(TreeEntry entry) throws IOException {
        TreeMetadata metadata = entry.getMetadata();
        if (TreeScanner.type(entry) == FileStatus.TYPE_REGULAR) {
            space.beforeWrite(entry.getSparse() ? 0 : metadata.getSize());
            newFile = entry.toBuilder().setPath(nextFile()).build();
            writer.apply(TreeChange.newBuilder().setCreate(newFile).build());
        } else if (TreeScanner.type(entry) == FileStatus.TYPE_DIRECTORY) {
            applyBytes += SpaceGuard.FILE_BYTES_MIN;
        } else if (ROOTS.contains(path)) {
            throw TreeWriter.invalid("a root must be a directory or a regular file");
        } else if (metadata.getHardLinkTo().isEmpty()) {
            tryOut(entry);
        } else {
            var _ = TreeWriter.validate(metadata.getHardLinkTo(), ROOTS);
        }
    }

    private ByteString nextFile() throws IOException {
        ByteString staged = RoundJournal.stagedPath(files);
        if (files++ % RoundJournal.FILES_PER_DIRECTORY == 0) {
            Files.createDirectory(Objects.requireNonNull(
                    directory.resolve(TreePaths.decode(staged)).getParent()));
        }
        return staged;
    }

    private void tryOut(TreeEntry entry) throws IOException {
        TreeEntry trial = entry.toBuilder().setPath(TRIAL).setSparse(true).build();
        writer.apply(TreeChange.newBuilder().setCreate(trial).build());
        writer.apply(
                TreeScanner.type(entry) == FileStatus.TYPE_REGULAR
                        ? RoundJournal.CLOSE
                        : TreeChange.newBuilder().setMetadata(trial).build());
        requireStored(trial);
        applyBytes += SpaceGuard.FILE_BYTES_MIN;
    }

    private void requireStored(TreeEntry entry) throws IOException {
        FileStatus status = writer.find(entry.getPath());
        if (status == null
                || !TreeScanner.metadata(writer.locate(entry.getPath()), status).equals(entry.getMetadata())) {
            throw new IOException(
                    "the standby's file system cannot store the owner, mode, time or extended attributes of "
                            + TreePaths.quote(path)
                            + " exactly; change them, or choose a directory on ext4, XFS or Btrfs");
        }
    }

    /** Waits until the changes so far are on disk, and describes them. */
    StagedRound.Builder sync() throws IOException {
        journal.flush();
        DiskSync.fileSystem(directory);
        // Only this reports an earlier failure to write the journal back.
        file.getChannel().force(false);
        return round.setJournalBytes(journal.writtenBytes()).setApplyBytes(applyBytes);
    }

    @Override
    public void close() throws IOException {
        open.close();
    }
}
