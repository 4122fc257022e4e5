package io.skep.operations.volume;

import io.skep.engine.copy.TreeSize;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.Volumes;
import io.skep.linux.FileNames;
import io.skep.wire.DataContent;
import io.skep.wire.DataMeasurement;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;

/** Measures data on a node, for the choice of its protection. It may block on the file system. */
final class DataMeter {
    private static final long FILES_MAX = 200_000;

    /** Images keep a database up to two directories below the mount, among few siblings. */
    private static final int DATABASE_DEPTH = 2;

    private static final int ENTRIES_MAX = 64;

    private static final SortedMap<String, String> DATABASES = new TreeMap<>(Map.of(
            "PG_VERSION",
            "PostgreSQL",
            "ibdata1",
            "MariaDB or MySQL",
            "WiredTiger",
            "MongoDB",
            "dump.rdb",
            "Redis",
            "appendonlydir",
            "Redis"));

    private DataMeter() {}

    static DataMeasurement measure(DataContent place, Volumes volumes) throws IOException {
        boolean onHost = place.getSource().startsWith("/");
        Volume volume = onHost || place.getSource().isEmpty() ? null : volumes.find(place.getSource());
        Path path = onHost
                ? FileNames.path(place.getSource())
                : volume == null ? volumes.staging().scratch() : Path.of(volume.getMountpoint());
        Path existing = path;
        while (!Files.exists(existing)) {
            existing = existing.resolve("..").normalize();
        }
        DataMeasurement.Builder found = DataMeasurement.newBuilder()
                .setFreeBytes(Files.getFileStore(existing).getUsableSpace());
        if (place.getMeasurement().getOnlyFreeSpace() || !existing.equals(path) || (!onHost && volume == null)) {
            return found.build();
        }
        Path real = path.toRealPath();
        try (var _ = volumes.replicas().users().enter(real)) {
            // With the dot, it may be a mount point.
            TreeSize size = TreeSize.upTo(
                    new TreeMap<>(Map.of("data", Files.isDirectory(real) ? real.resolve(".") : real)), FILES_MAX);
            return found.setSizeBytes(size.bytes())
                    .setPartial(size.files() > FILES_MAX)
                    .setDatabase(database(real, DATABASE_DEPTH))
                    .build();
        }
    }

    private static String database(Path directory, int depth) {
        if (!Files.isDirectory(directory, LinkOption.NOFOLLOW_LINKS)) {
            return "";
        }
        for (Map.Entry<String, String> marker : DATABASES.entrySet()) {
            if (Files.exists(directory.resolve(marker.getKey()), LinkOption.NOFOLLOW_LINKS)) {
                return marker.getValue();
            }
        }
        try (Stream<Path> entries = Files.list(directory)) {
            return entries.limit(depth == 0 ? 0 : ENTRIES_MAX)
                    .map(entry -> database(entry, depth - 1))
                    .filter(name -> !name.isEmpty())
                    .findFirst()
                    .orElse("");
        } catch (IOException | UncheckedIOException _) {
            // The app has just removed it.
            return "";
        }
    }
}
