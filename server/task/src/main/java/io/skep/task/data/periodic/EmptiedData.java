package io.skep.task.data.periodic;

import com.google.protobuf.Timestamp;
import io.skep.common.EngineException;
import io.skep.common.Times;
import io.skep.engine.copy.StandbyCopy;
import io.skep.engine.record.CreateVolume;
import io.skep.engine.volume.ExternalData;
import io.skep.engine.volume.Volumes;
import io.skep.linux.DiskSync;
import io.skep.task.data.path.ClaimedPaths;
import io.skep.task.data.path.PathSwap;
import io.skep.wire.KeptFiles;
import io.skep.wire.PeriodicReport;
import io.skep.wire.StandbyRecord.Emptied;
import io.skep.wire.StandbyRecord.Root;
import io.skep.wire.VolumeClaim;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps what a volume or host path had before it was emptied, as the standby's volume {@code NAME.replaced-TIME}. The
 * first pass after {@link #RETENTION} deletes that.
 *
 * <p>An inbox is emptied all day. Of such routine cases, only the largest and the {@value #ROUTINE_NEWEST} newest stay,
 * and none when the disk is full. They never push out another case, of which there is at most one a day.
 */
final class EmptiedData {
    static final Duration RETENTION = Duration.ofDays(7);

    private static final Logger LOG = LoggerFactory.getLogger(EmptiedData.class);
    private static final Duration LASTING = Duration.ofDays(1);
    private static final int ROUTINE_NEWEST = 2;

    private final Supplier<Volumes> volumes;
    private final Path volumesDirectory;

    EmptiedData(Supplier<Volumes> volumes, Path volumesDirectory) {
        this.volumes = volumes;
        this.volumesDirectory = volumesDirectory;
    }

    /** See {@link StandbyCopy.EmptiedKeeper#keep}. */
    void keep(StoredCopy stored, VolumeClaim claim, Timestamp asOf, @Nullable Path files, long bytes)
            throws IOException {
        String source = ClaimedPaths.source(claim);
        Root root = stored.record().getRootsOrThrow(source);
        Root.Builder next = root.toBuilder().setWasEmptied(true);
        if (files == null) {
            stored.put(source, next);
            return;
        }
        String name = volumes.get().staging().keptName(claim.getName());
        boolean lasting = root.hasFilledAt() && hasPassed(root.getFilledAt(), LASTING, Times.of(asOf));
        next.addEmptiedBuilder()
                .setVolume(name)
                .setAt(asOf)
                .setBytes(bytes)
                .setLasting(lasting)
                .setRoutine(root.getWasEmpty() && !lasting);
        // First, so that a crash leaves no volume that never expires.
        stored.put(source, next.clearFilledAt().setWasEmpty(true));
        Path data = createVolume(name, Path.of(root.getDirectory()));
        PathSwap.rename(
                files,
                Files.isDirectory(files) ? data : data.resolve(Path.of(source).getFileName()));
        LOG.info("periodic copy: {} was emptied; its former files are in volume {}", ClaimedPaths.title(claim), name);
    }

    /** Creates a volume on the disk of a copy, and returns its data directory. */
    private Path createVolume(String name, Path copy) throws IOException {
        CreateVolume request =
                CreateVolume.newBuilder().setName(name).setDriver(Volumes.LOCAL).build();
        if (StandbyPlaces.isOnSameDisk(copy, volumesDirectory)) {
            Path data = Path.of(volumes.get().create(request).getMountpoint());
            DiskSync.directory(data.resolveSibling(".."));
            return data;
        }
        Path home = StandbyPlaces.createVolumeHome(copy, name);
        Path data = Files.createDirectories(ExternalData.dataIn(home));
        ExternalData.attach(volumes.get(), request, home);
        return data;
    }

    /** Deletes what has expired or exceeds the limit. It comes before a pass, which may need the space. */
    void expire(StoredCopy stored, Timestamp asOf) throws IOException {
        // Both the leader's clock and this node's must agree.
        delete(
                stored,
                old -> hasPassed(old.getAt(), RETENTION, Times.of(asOf))
                        && hasPassed(old.getAt(), RETENTION, Instant.now()));
    }

    /** Gives up what inboxes have left. */
    void freeSpace(StoredCopy stored) throws IOException {
        delete(stored, Emptied::getRoutine);
    }

    /** Notes what a complete pass has brought, and reports the old data that an owner should know of. */
    void afterPass(StoredCopy stored, VolumeClaim claim, Timestamp asOf, PeriodicReport.Builder report)
            throws IOException {
        String source = ClaimedPaths.source(claim);
        Root root = stored.record().getRootsOrThrow(source);
        if (!root.hasFilledAt()) {
            stored.put(
                    source,
                    stored.open().hasContent(source)
                            ? root.toBuilder().setFilledAt(asOf)
                            : root.toBuilder().setWasEmpty(true));
        }
        delete(stored, surplus(root)::contains);
        report.setWasEmptied(report.getWasEmptied() || root.getWasEmptied());
        for (Emptied old : stored.record().getRootsOrThrow(source).getEmptiedList()) {
            if (!old.getRoutine()) {
                report.addEmptiedFiles(KeptFiles.newBuilder()
                        .setVolume(claim.getName())
                        .setLocation(old.getVolume())
                        .setEmptiedAt(old.getAt())
                        .setExpiresAt(
                                old.getAt().toBuilder().setSeconds(old.getAt().getSeconds() + RETENTION.toSeconds()))
                        .setLasting(old.getLasting()));
            }
        }
    }

    private static List<Emptied> surplus(Root root) {
        List<Emptied> routine =
                root.getEmptiedList().stream().filter(Emptied::getRoutine).toList();
        return routine.reversed().stream()
                .skip(ROUTINE_NEWEST)
                .sorted(Comparator.comparingLong(Emptied::getBytes).reversed())
                .skip(1)
                .toList();
    }

    /** Also forgets the volumes that the owner has removed or renamed. */
    private void delete(StoredCopy stored, Predicate<Emptied> unwanted) throws IOException {
        for (String source : stored.record().getRootsMap().keySet()) {
            Root root = stored.record().getRootsOrThrow(source);
            List<Emptied> left = new ArrayList<>();
            for (Emptied old : root.getEmptiedList()) {
                if (volumes.get().find(old.getVolume()) != null && !(unwanted.test(old) && remove(old))) {
                    left.add(old);
                }
            }
            stored.put(source, root.toBuilder().clearEmptied().addAllEmptied(left));
        }
    }

    private boolean remove(Emptied old) {
        try {
            volumes.get().remove(old.getVolume(), true);
            return true;
        } catch (EngineException e) {
            LOG.info("periodic copy: old data stays for now: volume.name={}: {}", old.getVolume(), e.text());
            return false;
        }
    }

    private static boolean hasPassed(Timestamp start, Duration duration, Instant now) {
        return !Times.of(start).plus(duration).isAfter(now);
    }
}
