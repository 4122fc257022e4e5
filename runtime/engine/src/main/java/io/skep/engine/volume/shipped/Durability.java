package io.skep.engine.volume.shipped;

import io.skep.linux.DiskSync;
import io.skep.linux.OpenDirectory;
import io.skep.linux.OpenFile;
import java.io.IOException;
import java.nio.file.Path;

/** Syncs a few changes one by one, so as not to wait for other programs' writes, and many with their file system. */
final class Durability {
    private static final int SYNCS_MAX = 32;

    private final Path fileSystem;
    private int changes;

    Durability(Path fileSystem) {
        this.fileSystem = fileSystem;
    }

    /** Covers the entries of a directory. */
    void sync(OpenDirectory directory) throws IOException {
        if (++changes <= SYNCS_MAX) {
            directory.sync();
        }
    }

    /** Covers the content of a file. */
    void sync(OpenDirectory directory, String name) throws IOException {
        if (++changes <= SYNCS_MAX) {
            try (OpenFile file = directory.openFile(name, false)) {
                if (file != null) {
                    file.sync();
                }
            }
        }
    }

    /** Returns when all changes are on disk. */
    void finish() throws IOException {
        if (changes > SYNCS_MAX) {
            DiskSync.fileSystem(fileSystem);
        }
        changes = 0;
    }
}
