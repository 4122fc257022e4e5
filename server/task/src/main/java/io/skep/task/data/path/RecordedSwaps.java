package io.skep.task.data.path;

import io.skep.linux.AtomicFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The {@link PathSwap}s of restores. Their jobs may have ended before a daemon that has crashed is back, and no task
 * must then start on a part of the files. So each is noted first, and the next daemon finishes it.
 */
public final class RecordedSwaps {
    private static final Logger LOG = LoggerFactory.getLogger(RecordedSwaps.class);

    private final Path notes;

    RecordedSwaps(Path notes) {
        this.notes = notes;
    }

    public void replace(BoundPath path, Path staged, String suffix) throws IOException {
        Path note = notes.resolve(HostPathStaging.fileName(path.real().toString()));
        PathSwap.createParents(note);
        AtomicFiles.write(
                note,
                String.join("\0", path.real().toString(), staged.toString(), suffix)
                        .getBytes(StandardCharsets.UTF_8));
        try {
            PathSwap.replace(path, staged, suffix);
        } finally {
            AtomicFiles.delete(note);
        }
    }

    /** Must precede the start of any task. */
    public void finishInterrupted() {
        try {
            for (Path note : PathSwap.entries(notes, name -> name.matches("[0-9a-f]+"))) {
                String[] fields = Files.readString(note).split("\0", -1);
                Path staged = Path.of(fields[1]);
                if (Files.exists(staged) || Files.exists(PathSwap.installing(staged))) {
                    replace(new BoundPath(Path.of(fields[0])), staged, fields[2]);
                    LOG.info("backup: finished the interrupted restore of {}", fields[0]);
                }
                AtomicFiles.delete(note);
            }
        } catch (IOException e) {
            LOG.error("backup: failed to finish an interrupted restore; repeat it: {}", e.getMessage());
        }
    }
}
