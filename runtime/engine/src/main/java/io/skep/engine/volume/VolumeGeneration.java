package io.skep.engine.volume;

import io.skep.engine.record.Volume;
import io.skep.linux.AtomicFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Marks a local volume as one generation of a pinned volume. The mark is a file beside the data directory, so
 * containers do not see it and it is deleted with the volume.
 *
 * @param uid identifies the cluster's record of the volume
 */
public record VolumeGeneration(String uid, long number) {
    private static final Logger LOG = LoggerFactory.getLogger(VolumeGeneration.class);

    static final VolumeGeneration UNCLAIMED = new VolumeGeneration("unclaimed", 0);
    static final String FILE = "generation";
    private static final Pattern CONTENT = Pattern.compile("(\\S+) ([0-9]{1,18})\\s*");

    /** Returns whether a volume's data is in this node's own volume directory. */
    public static boolean appliesTo(Volume volume) {
        return Volumes.isOnThisNode(volume) && !volume.containsOptions("device");
    }

    /** Returns whether someone has deleted a volume's data directory behind the engine's back. */
    public static boolean hasLostData(Volume volume) {
        return appliesTo(volume) && !Files.isDirectory(Path.of(volume.getMountpoint()));
    }

    /**
     * Returns whether a volume is no copy of any data: it is empty, and was never a pinned volume. A container creates
     * such a volume when it names one that is on another node.
     */
    public static boolean isVacant(Volume volume) {
        try {
            return appliesTo(volume) && !isMarked(volume) && VolumeStaging.isEmpty(Path.of(volume.getMountpoint()));
        } catch (IOException e) {
            return false;
        }
    }

    /** Returns the mark of a volume, or null if it has none. */
    public static @Nullable VolumeGeneration of(Volume volume) throws IOException {
        return appliesTo(volume) && !ReplicaData.includes(volume) ? read(file(volume)) : null;
    }

    /**
     * Returns the marks of all volumes that have their data, by name. Needs no running engine.
     *
     * @param directory of the local volumes
     */
    public static SortedMap<String, VolumeGeneration> all(Path directory) throws IOException {
        SortedMap<String, VolumeGeneration> marks = new TreeMap<>();
        if (!Files.isDirectory(directory)) {
            return marks;
        }
        try (DirectoryStream<Path> homes = Files.newDirectoryStream(directory, "[!.]*")) {
            for (Path home : homes) {
                try {
                    VolumeGeneration mark = read(home.resolve(FILE));
                    if (mark != null && Files.isDirectory(home.resolve(LocalDriver.DATA))) {
                        marks.put(String.valueOf(home.getFileName()), mark);
                    }
                } catch (IOException e) {
                    LOG.warn("volume: failed to read a generation: {}", e.getMessage());
                }
            }
        }
        return marks;
    }

    private static @Nullable VolumeGeneration read(Path file) throws IOException {
        Matcher content;
        try {
            content = CONTENT.matcher(Files.readString(file, StandardCharsets.ISO_8859_1));
        } catch (NoSuchFileException e) {
            return null;
        }
        if (!content.matches()) {
            throw new IOException(file + " is corrupt; delete it if this node has the volume's current data");
        }
        return new VolumeGeneration(content.group(1), Long.parseLong(content.group(2)));
    }

    /** Marks a volume durably. A replica needs no mark, because only the current one is mounted. */
    public void mark(Volume volume) throws IOException {
        if (!ReplicaData.includes(volume)) {
            markHome(ExternalData.home(volume));
        }
    }

    /** Marks the directory around a volume's data, also before it becomes the volume's. */
    public void markHome(Path home) throws IOException {
        AtomicFiles.write(home.resolve(FILE), (uid + " " + number + "\n").getBytes(StandardCharsets.ISO_8859_1));
    }

    /**
     * Protects imported or restored data like a pinned volume's until its first task marks it. No record has this
     * mark's UID, so it counts as no generation.
     */
    public static void markUnclaimed(Volume volume) throws IOException {
        if (!isMarked(volume)) {
            UNCLAIMED.mark(volume);
        }
    }

    /** Returns whether a volume has a mark, readable or not. */
    public static boolean isMarked(Volume volume) {
        return appliesTo(volume) && (ReplicaData.includes(volume) || Files.exists(file(volume)));
    }

    private static Path file(Volume volume) {
        return Path.of(volume.getMountpoint()).resolveSibling(FILE);
    }
}
