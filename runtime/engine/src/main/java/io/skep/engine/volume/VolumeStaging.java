package io.skep.engine.volume;

import io.skep.common.Digests;
import io.skep.common.volume.OldData;
import io.skep.engine.record.CreateVolume;
import io.skep.engine.record.Volume;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import io.skep.linux.PathExchange;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Directories in which the data of a volume is assembled before it becomes the volume. They are on the file system of
 * the volumes, so that this is a rename. Each belongs to one operation, and survives a restart so that it can resume.
 */
public final class VolumeStaging {
    /** Its name in the directory of the volumes. No volume name starts with a dot. */
    static final String DIRECTORY = ".staging";

    private static final String TRASH = ".trash-";
    private static final String IMPORT = "import-";
    private static final long SCRATCH_BYTES_MIN = 1L << 30;

    /** How long an interrupted import can be resumed. */
    private static final Duration IMPORT_RETENTION = Duration.ofDays(7);

    private static final Pattern ID = Pattern.compile("[a-zA-Z0-9][a-zA-Z0-9_.-]*");

    private final Volumes volumes;
    private final Path directory;

    VolumeStaging(Volumes volumes, Path volumesDirectory) {
        this.volumes = volumes;
        this.directory = volumesDirectory.resolve(DIRECTORY);
    }

    /** Returns a directory for unnamed temporary files. */
    public Path scratch() throws IOException {
        Files.createDirectories(directory);
        // Staged files may be setuid programs and devices.
        Files.setAttribute(directory, "unix:mode", 0700);
        return directory;
    }

    /**
     * Like {@link #scratch()}, for work that must succeed on a full disk, such as moving a volume away.
     *
     * @param fallback a directory on another file system, which is used if the disk is nearly full and it has more
     *     space
     */
    public Path scratch(Path fallback) throws IOException {
        long free = Files.getFileStore(Objects.requireNonNull(directory.getParent()))
                .getUsableSpace();
        return free < SCRATCH_BYTES_MIN && free < Files.getFileStore(fallback).getUsableSpace() ? fallback : scratch();
    }

    /** Returns the directory of an operation, in which it creates one directory for each of these volumes. */
    public Path open(String id, Set<String> names) throws IOException {
        requireValidId(id);
        names.forEach(name -> LocalDriver.validate(name, Map.of()));
        return Files.createDirectories(scratch().resolve(id));
    }

    /**
     * Durably makes a staged directory, whose content is on disk, the data of a volume. A missing volume is created,
     * and a vacant one gets the labels. The former data of an existing one, which no running container may use, is
     * deleted with the staging directory.
     */
    public Volume install(Path staged, CreateVolume request) throws IOException {
        Volume volume =
                volumes.create(request.toBuilder().setDriver(Volumes.LOCAL).build());
        if (!VolumeGeneration.appliesTo(volume)) {
            throw new IOException("volume " + volume.getName() + " has a device on this node; remove it first");
        } else if (ReplicaData.includes(volume)) {
            throw new IOException("volume " + volume.getName() + " is still replicated on this node; try again");
        } else if (ExternalData.includes(volume)) {
            // The new data is on the engine's own disk, so this becomes an ordinary volume.
            Path home = Files.createTempDirectory(scratch(), IMPORT);
            Objects.requireNonNullElse(VolumeGeneration.of(volume), VolumeGeneration.UNCLAIMED)
                    .markHome(home);
            Files.move(staged, ExternalData.dataIn(home), StandardCopyOption.ATOMIC_MOVE);
            ExternalData.moveIn(
                    volumes,
                    request.toBuilder().putAllLabels(volume.getLabelsMap()).build(),
                    home);
            return volumes.require(volume.getName());
        }
        if (VolumeGeneration.isVacant(volume)
                && !volume.getLabelsMap()
                        .entrySet()
                        .containsAll(request.getLabelsMap().entrySet())) {
            volume = volumes.addLabels(volume.getName(), request.getLabelsMap());
        }
        Path data = Path.of(volume.getMountpoint());
        if (Files.exists(data)) {
            Files.move(data, staged.resolveSibling(TRASH + UUID.randomUUID()), StandardCopyOption.ATOMIC_MOVE);
        }
        Files.move(staged, data, StandardCopyOption.ATOMIC_MOVE);
        for (Path changed : List.of(staged, data, directory)) {
            DiskSync.directory(changed.resolveSibling("."));
        }
        return volume;
    }

    /** Returns the directory in which the import of a volume is assembled, with the data of an earlier attempt. */
    public Path openImport(String name) throws IOException {
        String id = HexFormat.of().formatHex(Digests.sha256().digest(name.getBytes(StandardCharsets.UTF_8)));
        return Files.setLastModifiedTime(open(IMPORT + id, Set.of(name)), FileTime.from(Instant.now()));
    }

    /**
     * Like {@link #install}, but the former data is kept in a new volume.
     *
     * @return the name of that volume, or empty if there was no data
     */
    public String replace(Path staged, String name) throws IOException {
        Volume volume = volumes.create(
                CreateVolume.newBuilder().setName(name).setDriver(Volumes.LOCAL).build());
        Path data = Path.of(volume.getMountpoint());
        if (ReplicaData.includes(volume)) {
            return volumes.replicas().replace(volume, staged, () -> {});
        } else if (!VolumeGeneration.appliesTo(volume) || VolumeGeneration.hasLostData(volume) || isEmpty(data)) {
            VolumeGeneration.markUnclaimed(
                    install(staged, CreateVolume.newBuilder().setName(name).build()));
            return "";
        } else if (ExternalData.includes(volume)) {
            String keptName = keptName(name);
            var _ = ExternalData.setAside(volumes, volume, keptName);
            var _ = install(staged, CreateVolume.newBuilder().setName(name).build());
            return keptName;
        }
        VolumeGeneration.markUnclaimed(volume);
        Volume kept = install(
                staged, CreateVolume.newBuilder().setName(keptName(name)).build());
        try {
            PathExchange.exchange(data, Path.of(kept.getMountpoint()));
        } catch (IOException e) {
            // It holds the new data, although its name says that it holds the replaced data.
            volumes.remove(kept.getName(), true);
            throw e;
        }
        DiskSync.directory(data.resolveSibling("."));
        DiskSync.directory(Path.of(kept.getMountpoint()).resolveSibling("."));
        return kept.getName();
    }

    /**
     * Durably makes a staged directory the data of a project's volume, which stays an ordinary one. Former data is kept
     * as old data. After a crash, the same call continues.
     */
    public void replaceUnpinned(Path staged, CreateVolume request, String suffix) throws IOException {
        Volume existing = volumes.find(request.getName());
        if (existing != null
                && VolumeGeneration.appliesTo(existing)
                && !VolumeGeneration.hasLostData(existing)
                && !isEmpty(Path.of(existing.getMountpoint()))) {
            var _ = ExternalData.setAside(volumes, existing, keptName(request.getName(), suffix));
        }
        var _ = install(staged, request);
    }

    /** Returns an unused name for a volume that keeps replaced data. */
    public String keptName(String name) {
        return keptName(name, OldData.replacedSuffix());
    }

    private String keptName(String name, String suffix) {
        return OldData.unused(OldData.volumeName(name, suffix), each -> Files.exists(directory.resolveSibling(each)));
    }

    static void requireValidId(String id) throws IOException {
        if (!ID.matcher(id).matches()) {
            throw new IOException("invalid operation ID \"" + id + "\"");
        }
    }

    /** Returns whether a directory has no entries. */
    public static boolean isEmpty(Path directory) throws IOException {
        try (Stream<Path> entries = Files.list(directory)) {
            return entries.findAny().isEmpty();
        }
    }

    /** Renames the directories of all other operations to trash; returns whether there is trash to delete. */
    public boolean retain(Set<String> ids) throws IOException {
        boolean trash = false;
        for (Path each : list()) {
            String name = String.valueOf(each.getFileName());
            if (name.startsWith(IMPORT) && !isAbandoned(each)) {
                continue;
            }
            if (!ids.contains(name) && !name.startsWith(TRASH)) {
                Files.move(each, each.resolveSibling(TRASH + UUID.randomUUID()), StandardCopyOption.ATOMIC_MOVE);
            }
            trash |= !ids.contains(name);
        }
        return trash;
    }

    private static boolean isAbandoned(Path directory) throws IOException {
        return Files.getLastModifiedTime(directory)
                .toInstant()
                .plus(IMPORT_RETENTION)
                .isBefore(Instant.now());
    }

    /** Deletes the directories that {@link #retain} has renamed to trash. */
    public synchronized void emptyTrash() throws IOException {
        for (Path each : list()) {
            if (String.valueOf(each.getFileName()).startsWith(TRASH)) {
                AtomicFiles.deleteTree(each);
            }
        }
    }

    private List<Path> list() throws IOException {
        if (!Files.isDirectory(directory)) {
            return List.of();
        }
        try (Stream<Path> entries = Files.list(directory)) {
            return entries.filter(Files::isDirectory).toList();
        }
    }
}
