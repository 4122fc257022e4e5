package io.skep.engine.volume;

import io.skep.engine.copy.TreeMirror;
import io.skep.engine.copy.TreeSize;
import io.skep.engine.file.HostMounts;
import io.skep.engine.record.CreateVolume;
import io.skep.engine.record.Volume;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import io.skep.linux.PathExchange;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import org.jspecify.annotations.Nullable;

/**
 * The local volumes whose data is in a replica. The replica's file system takes the place of the volume's directory, so
 * its checkpoints and the state of its shipped files fail over with it. Data enters and leaves it only as a copy.
 *
 * <p>The volume exists on a node only while that is its primary. Its record stays outside the file system, which may be
 * frozen. Thread-safe.
 */
public final class ReplicaData {
    /** In the directory of the volumes; it has a directory for each replica. */
    public static final String DIRECTORY = ".replicas";

    /** The mount point in a replica's directory. No volume has such a name. */
    public static final String MOUNT = ".mount";

    private static final Duration GROWTH_WAIT = Duration.ofSeconds(60);
    private static final Duration GROWTH_POLL = Duration.ofMillis(200);

    private final Volumes volumes;
    private final Map<String, Long> demands = new ConcurrentHashMap<>();
    private final ReplicaUsers users = new ReplicaUsers();

    ReplicaData(Volumes volumes) {
        this.volumes = volumes;
    }

    /** Returns the ID of the replica that has a volume's data, or the empty string. */
    public static String idOf(@Nullable Volume volume) {
        Path home = volume == null ? null : Path.of(volume.getMountpoint()).getParent();
        Path directory = home == null || !home.endsWith(MOUNT) ? null : home.getParent();
        return directory == null ? "" : String.valueOf(directory.getFileName());
    }

    public static boolean includes(@Nullable Volume volume) {
        return !idOf(volume).isEmpty();
    }

    public static boolean isMounted(Volume volume) throws IOException {
        return HostMounts.isMounted(home(volume));
    }

    private static Path home(Volume volume) {
        return Objects.requireNonNull(Path.of(volume.getMountpoint()).getParent());
    }

    public ReplicaUsers users() {
        return users;
    }

    /** Returns how much free space a copy is waiting for in a volume. */
    public long demandBytes(String name) {
        return demands.getOrDefault(name, 0L);
    }

    /** Waits until a volume has grown enough for a copy of a directory. If it cannot, the copy says what is missing. */
    public void reserve(Volume volume, Path source) throws IOException {
        reserve(volume, footprintBytes(source));
    }

    public void reserve(Volume volume, long bytes) throws IOException {
        FileStore disk = Files.getFileStore(home(volume));
        long deadline = System.nanoTime() + GROWTH_WAIT.toNanos();
        demands.put(volume.getName(), bytes);
        try {
            // Growth does not help with the space that is withheld because the host lacks it.
            while (disk.getUnallocatedSpace() < bytes + Math.min(disk.getTotalSpace() / 10, 2L << 30)
                    && System.nanoTime() - deadline < 0) {
                Thread.sleep(GROWTH_POLL);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("the copy was cancelled");
        } finally {
            demands.remove(volume.getName());
        }
    }

    /** Returns the space that a copy of a directory takes in a replica. */
    public static long footprintBytes(Path directory) throws IOException {
        TreeSize size = TreeSize.of(new TreeMap<>(Map.of("data", directory)));
        return size.bytes() + size.files() * 512;
    }

    /** Returns an empty directory in a replica's file system. One operation at a time works on a volume. */
    public static Path openStaging(Volume volume) throws IOException {
        Path directory = home(volume).resolve(VolumeStaging.DIRECTORY);
        AtomicFiles.deleteTree(directory);
        return Files.setAttribute(Files.createDirectory(directory), "unix:mode", 0700);
    }

    /**
     * Replaces the data of a volume, which no running container may use, with a copy of a directory.
     *
     * @param lastCheck may cancel the replacement just before it happens
     * @return the name of the volume that keeps the former data, or empty if there was none
     */
    public <E extends Exception> String replace(Volume volume, Path staged, Check<E> lastCheck) throws IOException, E {
        Path data = Path.of(volume.getMountpoint());
        reserve(volume, staged);
        Path staging = openStaging(volume);
        try {
            Path copy = copy(staged, staging);
            String kept = VolumeStaging.isEmpty(data) ? "" : volumes.staging().keptName(volume.getName());
            if (!kept.isEmpty()) {
                copyOut(volume, data, () -> createEmpty(kept));
            }
            lastCheck.run();
            PathExchange.exchange(data, copy);
            DiskSync.fileSystem(data);
            return kept;
        } finally {
            AtomicFiles.deleteTree(staging);
        }
    }

    @FunctionalInterface
    public interface Check<E extends Exception> {
        void run() throws IOException, E;
    }

    @FunctionalInterface
    interface Target {
        Path emptyDirectory() throws IOException;
    }

    private Path createEmpty(String name) {
        return Path.of(volumes.create(CreateVolume.newBuilder()
                        .setName(name)
                        .setDriver(Volumes.LOCAL)
                        .build())
                .getMountpoint());
    }

    /** Returns the directory for the files that shipped ones overwrite, until {@link #exportOverwritten}. */
    public static Path overwritten(Volume volume) {
        return home(volume).resolve("overwritten");
    }

    /** Moves the files that shipped ones have overwritten to a new volume. */
    public void exportOverwritten(Volume volume) throws IOException {
        if (Files.isDirectory(overwritten(volume))) {
            moveOut(
                    volume,
                    overwritten(volume),
                    () -> createEmpty(volumes.staging().keptName(volume.getName())));
        }
    }

    /** Moves a directory of a replica to the host's disk. After a crash, it is in at least one of the two places. */
    void moveOut(Volume volume, Path source, Target target) throws IOException {
        copyOut(volume, source, target);
        Path staging = openStaging(volume);
        Files.move(source, staging.resolve("moved"), StandardCopyOption.ATOMIC_MOVE);
        DiskSync.directory(home(volume));
        AtomicFiles.deleteTree(staging);
    }

    /** The target is created last, so that a failure leaves no empty volume. */
    private void copyOut(Volume volume, Path source, Target target) throws IOException {
        Path staging = volumes.staging().openImport("replica-" + idOf(volume));
        try {
            AtomicFiles.deleteTree(staging);
            Path copy = copy(source, Files.createDirectory(staging));
            Path directory = target.emptyDirectory();
            Files.move(copy, directory, StandardCopyOption.ATOMIC_MOVE);
            DiskSync.directory(directory.resolveSibling("."));
        } finally {
            AtomicFiles.deleteTree(staging);
        }
    }

    /** Copies a tree into an empty directory, on the platform thread that the system calls need. */
    private static Path copy(Path source, Path directory) throws IOException {
        FutureTask<Path> task = new FutureTask<>(() -> {
            try (TreeMirror mirror =
                    new TreeMirror(new TreeMap<>(Map.of("data", source)), directory, InstantSource.system())) {
                var _ = mirror.begin();
                mirror.pass(true, _ -> {});
            }
            return directory.resolve("data");
        });
        Thread thread = Thread.ofPlatform().daemon().name("replica-copy").start(task);
        try {
            return task.get();
        } catch (ExecutionException e) {
            throw new IOException(Objects.requireNonNullElse(e.getCause(), e).getMessage(), e);
        } catch (InterruptedException e) {
            thread.interrupt();
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("the copy was cancelled");
        }
    }

    /** Makes a mounted replica the volume of a name. The data of a former volume is kept in a new one. */
    public void attach(String name, Map<String, String> labels, Path mountPoint) throws IOException {
        setAside(name);
        volumes.replaceLocal(name, labels, mountPoint.resolve(LocalDriver.DATA), null);
    }

    /** Makes a copy of a replica's file system, on the host's disk, the directory of a volume. */
    public void install(String name, Map<String, String> labels, Path copy) throws IOException {
        setAside(name);
        Path recovered = copy.resolve("lost+found");
        if (Files.isDirectory(recovered) && VolumeStaging.isEmpty(recovered)) {
            Files.delete(recovered);
        }
        volumes.replaceLocal(name, labels, null, copy);
    }

    private void setAside(String name) throws IOException {
        Volume former = volumes.find(name);
        if (former == null || includes(former) || VolumeGeneration.hasLostData(former)) {
            return;
        } else if (!VolumeGeneration.appliesTo(former)) {
            throw new IOException("its volume " + name + " has a driver or a device; remove that volume");
        }
        Path data = Path.of(former.getMountpoint());
        if (!VolumeStaging.isEmpty(data)) {
            Path kept = createEmpty(volumes.staging().keptName(name));
            Files.move(data, kept, StandardCopyOption.ATOMIC_MOVE);
            DiskSync.directory(kept.resolveSibling("."));
        }
    }

    /** Removes the volume of a replica, if there is one, so that no further container starts on it. */
    public void detach(String replicaId) throws IOException {
        for (Volume volume : volumes.all()) {
            if (idOf(volume).equals(replicaId)) {
                volumes.forgetLocal(volume);
            }
        }
    }
}
