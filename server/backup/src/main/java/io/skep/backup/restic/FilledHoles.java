package io.skep.backup.restic;

import io.skep.linux.FileStatus;
import io.skep.linux.OpenDirectory;
import io.skep.linux.OpenFile;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Makes restored files sparse again, whose holes restic 0.14 has filled with zeros. */
final class FilledHoles {
    private static final int BLOCK_BYTES = 64 << 10;

    /** A file is read whole only if one of these blocks is zeros, so that a library is not read once more. */
    private static final int SAMPLES = 16;

    /** A change would remove the capabilities of a program. */
    private static final int EXECUTABLE = 0111;

    private final MemorySegment block;
    private final MemorySegment zeros;

    private FilledHoles(Arena arena) {
        block = arena.allocate(BLOCK_BYTES);
        zeros = arena.allocate(BLOCK_BYTES);
    }

    /** Frees the blocks of zeros below a directory that no other process changes. All times stay. */
    static void free(Path restored) throws IOException {
        try (Arena arena = Arena.ofConfined();
                OpenDirectory top = OpenDirectory.of(restored)) {
            new FilledHoles(arena).freeBelow(top);
        }
    }

    private void freeBelow(OpenDirectory directory) throws IOException {
        List<String> names = new ArrayList<>();
        directory.list(names::add);
        for (String name : names) {
            FileStatus status = directory.find(name);
            if (status != null && status.isDirectory()) {
                try (OpenDirectory inner = directory.openDirectory(name)) {
                    freeBelow(inner);
                }
            } else if (status != null
                    && status.allocatedBytes() >= SAMPLES * BLOCK_BYTES
                    && (status.mode() & EXECUTABLE) == 0) {
                try (OpenFile file = directory.openFile(name, true)) {
                    if (file != null && seemsSparse(file, status.sizeBytes())) {
                        punch(file, status.sizeBytes());
                        directory.setTimes(name, status.accessed(), status.modified());
                    }
                }
            }
        }
    }

    private boolean seemsSparse(OpenFile file, long sizeBytes) throws IOException {
        for (int sample = 0; sample < SAMPLES; sample++) {
            if (isZeros(file, sizeBytes / SAMPLES * sample)) {
                return true;
            }
        }
        return false;
    }

    private void punch(OpenFile file, long sizeBytes) throws IOException {
        for (long start = 0; start < sizeBytes; ) {
            long end = start;
            while (isZeros(file, end)) {
                end += BLOCK_BYTES;
            }
            if (end > start && !file.punchHole(start, end - start)) {
                return;
            }
            start = end + BLOCK_BYTES;
        }
    }

    private boolean isZeros(OpenFile file, long offset) throws IOException {
        return file.read(offset, block) == BLOCK_BYTES && block.mismatch(zeros) < 0;
    }
}
