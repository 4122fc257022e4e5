package io.skep.task.data.periodic;

import io.skep.engine.copy.StandbyCopy;
import io.skep.engine.file.HostMounts;
import io.skep.linux.AtomicFiles;
import io.skep.task.data.path.HostPathStaging;
import io.skep.task.data.path.RecordFile;
import io.skep.wire.StandbyRecord;
import io.skep.wire.StandbyRecord.Root;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.UnaryOperator;

/**
 * One set's copy on its standby. The record and the journal are in the daemon's data, and each volume or host path has
 * a private directory, which may be on another disk. One operation at a time uses it.
 */
final class StoredCopy {
    private final Path directory;
    private final RecordFile<StandbyRecord> record;

    StoredCopy(Path copies, String id) throws IOException {
        if (!id.matches("[a-zA-Z0-9]+")) {
            throw new IOException("invalid ID of a copy: \"" + id + "\"");
        }
        this.directory = copies.resolve(id);
        this.record = RecordFile.open(directory.resolve("record.pb"), StandbyRecord.parser());
    }

    StandbyRecord record() {
        return record.get();
    }

    void update(UnaryOperator<StandbyRecord.Builder> change) throws IOException {
        record.update(known -> change.apply(known.toBuilder()).build());
    }

    void put(String name, Root.Builder root) throws IOException {
        update(known -> known.putRoots(name, root.build()));
    }

    StandbyCopy open() throws IOException {
        requireMounted();
        return StandbyCopy.open(directory.resolve("state"));
    }

    /** Without this check, a copy would fill the disk below the mount point. */
    void requireMounted() throws IOException {
        for (Root root : record().getRootsMap().values()) {
            // Looking at the directory triggers an automount.
            var _ = Files.exists(Path.of(root.getDirectory()));
            if (!root.getMountPoint().equals("/") && !HostMounts.isMounted(Path.of(root.getMountPoint()))) {
                throw new IOException(StandbyPlaces.notMounted(root.getMountPoint()));
            }
        }
    }

    /** Returns whether a root is based on the node's own old data, which no pass has changed yet. */
    boolean isSeeding(String name) throws IOException {
        return !record().getRootsOrThrow(name).getSeed().isEmpty()
                && open().complete()
                        .filter(contents -> contents.trees().containsKey(name))
                        .isEmpty();
    }

    /** Deletes the trees that have not been installed. The node's own old data is kept. */
    void delete() throws IOException {
        requireMounted();
        for (String name : record().getRootsMap().keySet()) {
            if (name.startsWith("/") && isSeeding(name)) {
                FormerData.putBack(record().getRootsOrThrow(name));
            }
        }
        StandbyCopy.delete(directory.resolve("state"));
        for (Root root : record().getRootsMap().values()) {
            deleteRest(root);
        }
        AtomicFiles.deleteTree(directory);
    }

    /** Forgets a root that a pass has dropped. */
    void remove(String name) throws IOException {
        deleteRest(record().getRootsOrThrow(name));
        update(known -> known.removeRoots(name));
    }

    /** A tree that the journal has lost track of may be the node's own old data. */
    private static void deleteRest(Root root) throws IOException {
        if (root.getKept().isEmpty() || Files.notExists(Path.of(root.getDirectory(), HostPathStaging.TREE))) {
            AtomicFiles.deleteTree(Path.of(root.getDirectory()));
        }
    }
}
