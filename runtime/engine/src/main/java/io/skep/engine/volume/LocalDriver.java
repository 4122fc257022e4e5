package io.skep.engine.volume;

import com.google.protobuf.InvalidProtocolBufferException;
import io.skep.common.EngineException;
import io.skep.common.container.CredentialMask;
import io.skep.engine.file.HostMounts;
import io.skep.engine.record.Volume;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import io.skep.linux.LinuxException;
import io.skep.linux.LinuxFiles;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The {@code local} volume driver. A volume is a plain directory, or a file system ({@code type}, {@code device} and
 * {@code o}) that is mounted there while a container uses it.
 *
 * <p>The mount state is read from the kernel, so mounts left by a killed engine are found.
 */
final class LocalDriver implements VolumeDriver {
    static final String DATA = "_data";

    private static final Logger LOG = LoggerFactory.getLogger(LocalDriver.class);
    private static final String RECORD = "volume.pb";
    private static final String REMOVED = ".removed-";
    private static final Pattern NAME = Pattern.compile("[a-zA-Z0-9][a-zA-Z0-9_.-]+");
    private static final Set<String> OPTIONS = Set.of("type", "o", "device", "size");
    private static final Map<String, List<String>> REQUIRED_OPTIONS =
            Map.of("device", List.of("type"), "type", List.of("device"), "o", List.of("device", "type"));

    private final Path directory;
    private final ReadOnlyViews views;
    private final NameLocks locks = new NameLocks();

    /** The IDs of the containers that have a device mounted, by volume. Each set is guarded by its volume's lock. */
    private final Map<String, Set<String>> mounted = new ConcurrentHashMap<>();

    LocalDriver(Path directory) throws IOException {
        Files.createDirectories(directory);
        // The kernel names mounts by their real paths.
        this.directory = directory.toRealPath();
        this.views = new ReadOnlyViews(directory.resolve("..").normalize());
    }

    ReadOnlyViews views() {
        return views;
    }

    @Override
    public List<Volume> load() throws IOException {
        List<Volume> volumes = new ArrayList<>();
        try (DirectoryStream<Path> each = Files.newDirectoryStream(directory)) {
            for (Path volume : each) {
                if (volume.endsWith(VolumeStaging.DIRECTORY) || volume.endsWith(ReplicaData.DIRECTORY)) {
                    continue;
                }
                try {
                    Volume loaded = load(volume);
                    if (loaded != null) {
                        volumes.add(loaded);
                    }
                } catch (IOException e) {
                    LOG.error("volume {}: failed to read record, skipping the volume: {}", volume, e.getMessage());
                }
            }
        }
        return volumes;
    }

    private @Nullable Volume load(Path home) throws IOException {
        String name = String.valueOf(home.getFileName());
        if (name.startsWith(REMOVED)) {
            AtomicFiles.deleteTree(home);
            return null;
        }
        try {
            Volume volume = Volume.parseFrom(Files.readAllBytes(home.resolve(RECORD)));
            if (!volume.getName().isEmpty() && !volume.getMountpoint().isEmpty()) {
                return volume;
            }
        } catch (NoSuchFileException | InvalidProtocolBufferException e) {
            LOG.debug("volume {}: the record is missing or damaged", name, e);
        }
        return recover(home, name);
    }

    /**
     * Rebuilds the record of a volume that has data. An empty one may have had a device, which only its creator knows.
     */
    private @Nullable Volume recover(Path home, String name) throws IOException {
        Path data = home.resolve(DATA);
        if (Files.isSymbolicLink(data) && ExternalData.isData(Files.readSymbolicLink(data))) {
            data = Files.readSymbolicLink(data);
        }
        if (HostMounts.isMounted(data)) {
            throw new IOException("it is damaged; unmount " + data + ", and create the volume again");
        }
        Volume volume = Volume.newBuilder()
                .setName(name)
                .setDriver(Volumes.LOCAL)
                .setScope("local")
                .setMountpoint(data.toString())
                .setCreatedAt(Files.getLastModifiedTime(home)
                        .toInstant()
                        .truncatedTo(ChronoUnit.SECONDS)
                        .toString())
                .build();
        if (!Files.isDirectory(data) || (VolumeStaging.isEmpty(data) && !VolumeGeneration.isMarked(volume))) {
            LOG.warn("volume {}: removing it, as it has neither a valid record nor data; create it again", name);
            AtomicFiles.deleteTree(home);
            return null;
        }
        LOG.warn("volume {}: rebuilding its damaged record; the data is intact, but its labels are lost", name);
        try {
            AtomicFiles.write(home.resolve(RECORD), volume.toByteArray());
        } catch (IOException e) {
            LOG.warn("volume {}: failed to write the record: {}", name, e.getMessage());
        }
        return volume;
    }

    @Override
    public Volume create(Volume requested) throws IOException {
        Path home = directory.resolve(requested.getName());
        Volume volume = requested.toBuilder()
                .setScope("local")
                .setMountpoint(home.resolve(DATA).toString())
                .build();
        createDirectories(home);
        AtomicFiles.write(home.resolve(RECORD), volume.toByteArray());
        return volume;
    }

    /** See {@link Volumes#replaceLocal}. The record is written first, so that a crash leaves a volume or none. */
    Volume replace(Volume requested, @Nullable Path data, @Nullable Path replacement) throws IOException {
        Path home = directory.resolve(requested.getName());
        Volume volume = requested.toBuilder()
                .setScope("local")
                .setMountpoint((data == null ? home.resolve(DATA) : data).toString())
                .build();
        if (Files.exists(home)) {
            removeHome(home);
        }
        Path prepared = replacement == null ? Files.createDirectory(home) : replacement;
        Files.setAttribute(prepared, "unix:mode", 0701);
        AtomicFiles.write(prepared.resolve(RECORD), volume.toByteArray());
        if (ExternalData.includes(volume)) {
            // For those who look here without reading the record.
            for (String name : List.of(DATA, VolumeGeneration.FILE)) {
                Files.createSymbolicLink(
                        prepared.resolve(name), ExternalData.home(volume).resolve(name));
            }
        }
        if (replacement != null) {
            Files.move(replacement, home, StandardCopyOption.ATOMIC_MOVE);
        }
        DiskSync.directory(directory);
        return volume;
    }

    /** Creates a volume's directory and its data directory, with Docker's modes. */
    static void createDirectories(Path home) throws IOException {
        Files.createDirectories(home.resolve(DATA));
        Files.setAttribute(home, "unix:mode", 0701);
        Files.setAttribute(home.resolve(DATA), "unix:mode", 0755);
    }

    /** Rejects a name or options that this driver does not accept, with Docker's messages. */
    static void validate(String name, Map<String, String> options) {
        if (name.length() == 1) {
            throw EngineException.invalid("create " + name
                    + ": volume name is too short, names should be at least two alphanumeric characters");
        }
        if (!NAME.matcher(name).matches() || name.length() > 255) {
            throw EngineException.invalid("create " + name + ": \"" + name
                    + "\" includes invalid characters for a local volume name, only"
                    + " \"[a-zA-Z0-9][a-zA-Z0-9_.-]\" are allowed. If you intended to pass a host directory, use"
                    + " absolute path");
        }
        for (String option : new TreeSet<>(options.keySet())) {
            if (!OPTIONS.contains(option)) {
                throw EngineException.invalid("create " + name + ": invalid option: \"" + option + "\"");
            }
            for (String needed : REQUIRED_OPTIONS.getOrDefault(option, List.of())) {
                if (!options.containsKey(needed)) {
                    throw EngineException.invalid("create " + name + ": missing required option: \"" + needed + "\"");
                }
            }
        }
        if (options.containsKey("size") && !options.containsKey("device")) {
            throw EngineException.invalid(
                    "create " + name + ": quota size requested but no quota support: for a tmpfs, use --opt o=size=…");
        }
    }

    /** Checks that the directory that a volume binds, if any, is not a bare mount point. */
    @Override
    public void requireAvailable(Volume volume) {
        if (hasDevice(volume) && !NetworkShares.isNetworkType(volume.getOptionsOrDefault("type", ""))) {
            SharedMountGuard.OF_HOST.requireMounted(volume.getOptionsOrThrow("device"));
        }
    }

    private static boolean hasDevice(Volume volume) {
        return volume.containsOptions("device");
    }

    @Override
    public Path mount(Volume volume, String containerId) throws IOException {
        Path data = Path.of(volume.getMountpoint());
        if (ReplicaData.includes(volume) && !ReplicaData.isMounted(volume)) {
            throw new IOException("it is replicated, and this node is not its primary now");
        }
        if (ExternalData.includes(volume) && !Files.isDirectory(data)) {
            throw new IOException(data + " is missing; mount its disk");
        }
        if (hasDevice(volume)) {
            try (var _ = locks.lock(volume.getName())) {
                requireAvailable(volume);
                NetworkShares.runOnPlatformThread(() -> dropIfDead(data));
                if (!HostMounts.isMounted(data)) {
                    views.hide(data);
                    mountDevice(data, volume.getOptionsMap());
                    views.show(data);
                }
                resume(volume, containerId);
            }
        }
        return data;
    }

    @Override
    public void resume(Volume volume, String containerId) {
        if (hasDevice(volume)) {
            try (var _ = locks.lock(volume.getName())) {
                mounted.computeIfAbsent(volume.getName(), _ -> new TreeSet<>()).add(containerId);
            }
        }
    }

    /** A bind of a FUSE mount whose process has died stays dead, even after a remount. */
    private static void dropIfDead(Path data) throws IOException {
        try {
            LinuxFiles.close(LinuxFiles.open(data, LinuxFiles.O_RDONLY | LinuxFiles.O_DIRECTORY));
        } catch (LinuxException e) {
            if (e.errno() == LinuxException.ENOTCONN) {
                LinuxFiles.unmount(data, LinuxFiles.MNT_DETACH);
            }
        }
    }

    private void mountDevice(Path data, Map<String, String> options) {
        String type = options.getOrDefault("type", "");
        String device = options.getOrDefault("device", "");
        String details = options.getOrDefault("o", "");
        try {
            if (NetworkShares.isNetworkType(type)) {
                NetworkShares.runOnPlatformThread(
                        () -> HostMounts.mount(device, data, type, NetworkShares.options(type, device, details)));
            } else {
                HostMounts.mount(views.behind(device), data, type, List.of(details.split(",", -1)));
            }
        } catch (IOException e) {
            throw EngineException.internal(
                    "error while mounting volume '" + data + "': failed to mount local volume: mount " + device + ":"
                            + data + (details.isEmpty() ? "" : ", data: " + CredentialMask.mountOptions(details))
                            + ": " + e.getMessage() + advice(type, e),
                    e);
        }
    }

    private static String advice(String type, IOException failure) {
        return failure instanceof LinuxException refusal && refusal.errno() == LinuxException.ENODEV
                ? "; the kernel does not support file system type \"" + type + "\": install its module, or, if it"
                        + " needs a mount helper, add it to /etc/fstab and bind-mount its directory"
                : "";
    }

    @Override
    public void unmount(Volume volume, String containerId) throws IOException {
        if (!hasDevice(volume)) {
            return;
        }
        try (var _ = locks.lock(volume.getName())) {
            Set<String> remaining = mounted.computeIfPresent(volume.getName(), (_, containers) -> {
                containers.remove(containerId);
                return containers.isEmpty() ? null : containers;
            });
            if (remaining == null) {
                unmountDevice(volume);
            }
        }
    }

    private void unmountDevice(Volume volume) throws IOException {
        Path data = Path.of(volume.getMountpoint());
        views.hide(data);
        LinuxFiles.unmount(data, LinuxFiles.MNT_DETACH);
        if (HostMounts.isMounted(data)) {
            throw new IOException(data + " is still mounted");
        }
    }

    @Override
    public void remove(Volume volume, boolean force) throws IOException {
        if (hasDevice(volume)) {
            unmountDevice(volume);
        }
        removeHome(directory.resolve(volume.getName()));
        if (ExternalData.includes(volume)) {
            AtomicFiles.deleteTree(ExternalData.home(volume));
        }
    }

    private void removeHome(Path home) throws IOException {
        // First, because it frees the block that the rename may need on a full disk.
        AtomicFiles.delete(home.resolve(RECORD));
        if (Files.exists(home)) {
            // Under this name, a partly deleted directory is not recovered as a volume. The next start deletes the
            // rest.
            Path removed =
                    Files.move(home, directory.resolve(REMOVED + UUID.randomUUID()), StandardCopyOption.ATOMIC_MOVE);
            DiskSync.directory(directory);
            AtomicFiles.deleteTree(removed);
        }
    }
}
