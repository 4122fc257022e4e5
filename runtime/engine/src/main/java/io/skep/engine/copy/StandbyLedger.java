package io.skep.engine.copy;

import com.google.protobuf.InvalidProtocolBufferException;
import io.skep.engine.record.StandbyCopyRecord;
import io.skep.engine.record.StandbyCopyRecord.DamageExtent;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** The state file of a {@link StandbyCopy}, and the steps that make its trees match that file. */
final class StandbyLedger {
    private static final String STATE = "state";

    /** The file's name while the copy is being deleted. */
    private static final String DELETING = "deleting";

    private final Path directory;
    private final Path file;
    private StandbyCopyRecord record;

    private StandbyLedger(Path directory, String name) throws IOException {
        this.directory = directory;
        this.file = directory.resolve(name);
        this.record = read(file);
    }

    static StandbyLedger load(Path directory) throws IOException {
        finishDeletion(directory);
        return new StandbyLedger(directory, STATE);
    }

    static void delete(Path directory) throws IOException {
        if (Files.exists(directory.resolve(STATE))) {
            Files.move(directory.resolve(STATE), directory.resolve(DELETING), StandardCopyOption.ATOMIC_MOVE);
            DiskSync.directory(directory);
        }
        finishDeletion(directory);
        CopyDirectories.retain(directory, name -> !name.startsWith(STATE + "."));
        CopyDirectories.deleteIfEmpty(directory);
    }

    private static void finishDeletion(Path directory) throws IOException {
        if (Files.exists(directory.resolve(DELETING))) {
            for (StandbyRoot root : new StandbyLedger(directory, DELETING).roots()) {
                root.delete();
            }
            AtomicFiles.delete(directory.resolve(DELETING));
        }
    }

    private static StandbyCopyRecord read(Path file) throws IOException {
        try {
            return StandbyCopyRecord.parseFrom(Files.readAllBytes(file));
        } catch (NoSuchFileException e) {
            return StandbyCopyRecord.getDefaultInstance();
        } catch (InvalidProtocolBufferException e) {
            throw new IOException(file + " is damaged; delete it, and the next pass checks the whole copy", e);
        }
    }

    StandbyCopyRecord record() {
        return record;
    }

    StandbyRoot root(String name) {
        StandbyCopyRecord.Root root = record.getRootsOrDefault(name, StandbyCopyRecord.Root.getDefaultInstance());
        return new StandbyRoot(
                name,
                root.getDirectory().isEmpty()
                        ? directory.resolve(CopyDirectories.name(name))
                        : Path.of(root.getDirectory()),
                root);
    }

    List<StandbyRoot> roots() {
        return record.getRootsMap().keySet().stream().sorted().map(this::root).toList();
    }

    List<StandbyRoot> committedRoots() {
        return roots().stream().filter(StandbyRoot::isCommitted).toList();
    }

    /** Replaces the record, if it differs. */
    void save(StandbyCopyRecord.Builder builder) throws IOException {
        StandbyCopyRecord next = builder.build();
        if (!next.equals(record)) {
            CopyDirectories.create(directory);
            AtomicFiles.write(file, next.toByteArray());
            record = next;
        }
    }

    void save(String name, StandbyCopyRecord.Root.Builder root) throws IOException {
        save(record.toBuilder().putRoots(name, root.build()));
    }

    void discardRounds(StandbyRoot root) throws IOException {
        root.deleteRounds();
        save(root.name(), root.record().toBuilder().clearRounds());
    }

    /** Applies and verifies a committed pass, if there is one. */
    void finishCommit() throws IOException {
        if (!record.getApplying()) {
            return;
        }
        // The process that renamed the file may have ended before it synced that.
        DiskSync.directory(directory);
        long neededBytes = roots().stream().mapToLong(StandbyRoot::applyBytes).sum();
        StandbyCopyRecord.Builder next = record.toBuilder().clearApplying();
        for (StandbyRoot root : roots()) {
            if (!root.isCommitted()) {
                root.delete();
                next.removeRoots(root.name());
            } else if (root.record().getRoundsCount() > 0) {
                if (!root.apply(neededBytes)) {
                    next.setDamage(root.tree() + " differs from what the source has sent")
                            .clearDamageExtent();
                }
                next.putRoots(
                        root.name(), root.record().toBuilder().clearRounds().build());
            }
        }
        save(next);
    }

    /** Inspects roots, and records whether they are still those of the last pass. */
    Map<String, StandbyRoot.Inspection> inspect(Collection<String> names) throws IOException {
        Map<String, StandbyRoot.Inspection> found = new TreeMap<>();
        boolean intact = committedRoots().stream().allMatch(root -> names.contains(root.name()));
        for (String name : names) {
            StandbyRoot root = root(name);
            StandbyRoot.Inspection inspection = root.inspect(_ -> true);
            found.put(name, inspection);
            boolean damaged = root.isCommitted()
                    && !inspection.digest().equals(root.record().getDigest());
            intact &= !damaged;
            boolean isNews = damaged && record.getDamage().isEmpty();
            if (isNews || !inspection.firstChange().isEmpty()) {
                // They are changes to another tree.
                discardRounds(root);
            }
            if (damaged) {
                recordDamage(root, inspection, isNews);
            }
        }
        if (intact) {
            save(record.toBuilder().clearDamage().clearDamageExtent());
        }
        return found;
    }

    /** An inspection sees only what has changed since the one before, so the worst finding stays. */
    private void recordDamage(StandbyRoot root, StandbyRoot.Inspection inspection, boolean isNews) throws IOException {
        boolean content = !inspection.firstChange().isEmpty();
        String path = content ? inspection.firstChange() : inspection.firstMetadata();
        DamageExtent extent = path.isEmpty() || (content && !inspection.hasFiles())
                ? DamageExtent.UNUSABLE
                : content ? DamageExtent.CONTENT : DamageExtent.METADATA;
        if (isNews || (!path.isEmpty() && extent.getNumber() < record.getDamageExtentValue())) {
            save(record.toBuilder()
                    .setDamageExtent(extent)
                    .setDamage(TreePaths.quote(path.isEmpty() ? TrackedTree.NAME : path) + " in " + root.directory()
                            + (extent == DamageExtent.METADATA
                                    ? " got another owner, mode or time"
                                    : " was changed or deleted")
                            + " on the standby"));
        }
    }
}
