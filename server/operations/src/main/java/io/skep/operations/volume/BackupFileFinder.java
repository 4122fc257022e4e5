package io.skep.operations.volume;

import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.restic.ResticFiles;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.common.EngineException;
import io.skep.common.files.VolumeEntry;
import io.skep.operations.Requester;
import io.skep.wire.BackupRepository;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Finds a path in a volume's backup, or else names the newest backup that has it. */
public final class BackupFileFinder {
    private static final Duration SEARCH_TIME_MAX = Duration.ofSeconds(45);

    private final BackupRepository repository;
    private final ResticDirectories directories;

    public BackupFileFinder(BackupRepository repository, ResticDirectories directories) {
        this.repository = repository;
        this.directories = directories;
    }

    /** Finds a path and, if it is a directory, passes its entries to a consumer. */
    public ResticFiles.Found find(ResticSnapshot snapshot, String path, Consumer<VolumeEntry> entries)
            throws IOException, InterruptedException {
        ResticFiles.Found found = lookUp(snapshot, path, entries);
        if (found == null) {
            throw missing(snapshot, path);
        }
        return found;
    }

    private ResticFiles.@Nullable Found lookUp(ResticSnapshot snapshot, String path, Consumer<VolumeEntry> entries)
            throws IOException, InterruptedException {
        try (ResticFiles files = new ResticFiles(repository, directories, snapshot.reference())) {
            return files.find(path, false, entries);
        } catch (EngineException e) {
            if (e.kind() != EngineException.Kind.NOT_FOUND) {
                throw e;
            }
            return null;
        }
    }

    private EngineException missing(ResticSnapshot snapshot, String path) throws IOException, InterruptedException {
        String place = "snapshot " + snapshot.shortId();
        String error = "no such file or directory in " + place + ": /" + path;
        long start = System.nanoTime();
        for (ResticSnapshot other : others(snapshot).reversed()) {
            Instant time = other.time().truncatedTo(ChronoUnit.SECONDS);
            if (System.nanoTime() - start > SEARCH_TIME_MAX.toNanos()
                    || Requester.current().isGone()) {
                return EngineException.notFound(error + "; no backup after " + time
                        + " has it; try earlier ones with --at, see \"skep backup ls\"");
            } else if (lookUp(other, path, _ -> {}) != null) {
                return EngineException.notFound(error + "; the newest backup that has it is " + other.shortId()
                        + "; repeat the command with --at " + time);
            }
        }
        return VolumeEntry.notFound(path, place + " or any other backup of the volume");
    }

    private List<ResticSnapshot> others(ResticSnapshot snapshot) throws IOException, InterruptedException {
        try (Restic restic = new Restic(repository, directories)) {
            return restic.snapshots().stream()
                    .filter(each -> each.tag().equals(snapshot.tag())
                            && each.clusterId().equals(snapshot.clusterId())
                            && !each.id().equals(snapshot.id()))
                    .toList();
        }
    }
}
