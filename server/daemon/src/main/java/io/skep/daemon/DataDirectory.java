package io.skep.daemon;

import io.skep.linux.AtomicFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.OverlappingFileLockException;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.SecureRandom;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The daemon's data directory ({@code data-root}), locked against use by a second daemon. The lock is an operating
 * system file lock, so it is released however the process exits.
 */
final class DataDirectory implements AutoCloseable {
    private static final String LOCK_FILE = "skepd.lock";
    private static final String ENGINE_ID_FILE = "engine-id";

    /** Marks a directory that was created by a release with disk garbage collection. */
    private static final String DISK_GC_FILE = "disk-gc";

    /** The subdirectories that identify the data-root of a Docker Engine. */
    private static final List<String> DOCKERS = List.of("containers", "swarm", "volumes");

    private final Path directory;
    private final FileChannel lockFile;

    private DataDirectory(Path directory, FileChannel lockFile) {
        this.directory = directory;
        this.lockFile = lockFile;
    }

    /** Creates the directory with mode 0700 if it is missing, and locks it. */
    static DataDirectory open(Path directory) throws StartException {
        create(directory, "rwx------", "data-root");
        Path lockPath = directory.resolve(LOCK_FILE);
        if (Files.notExists(lockPath) && DOCKERS.stream().allMatch(name -> Files.exists(directory.resolve(name)))) {
            throw new StartException(
                    "data-root " + directory + " belongs to a Docker Engine, whose swarm state skepd would overwrite;"
                            + " use a separate directory");
        }
        FileChannel channel = null;
        try {
            if (Files.notExists(lockPath) && Files.notExists(directory.resolve(ENGINE_ID_FILE))) {
                AtomicFiles.write(directory.resolve(DISK_GC_FILE), new byte[0]);
            }
            channel = FileChannel.open(
                    lockPath, StandardOpenOption.CREATE, StandardOpenOption.READ, StandardOpenOption.WRITE);
            FileLock lock = tryLock(channel);
            if (lock == null) {
                String holder = Files.readString(lockPath).strip();
                channel.close();
                throw new StartException("data-root " + directory + " is in use by another skepd"
                        + (holder.isEmpty() ? "" : " (pid " + holder + ")")
                        + "; stop it, or use a different --data-root");
            }
            channel.truncate(0);
            String pid = ProcessHandle.current().pid() + "\n";
            channel.write(ByteBuffer.wrap(pid.getBytes(StandardCharsets.US_ASCII)));
            return new DataDirectory(directory, channel);
        } catch (IOException e) {
            closeQuietly(channel);
            throw new StartException("failed to open data-root " + directory + ": " + reason(e), e);
        }
    }

    /** Creates a directory if it is missing, with exactly the given mode if the file system has POSIX permissions. */
    static void create(Path directory, String mode, String key) throws StartException {
        try {
            if (Files.isDirectory(directory)) {
                return;
            }
            if (directory.getParent() != null) {
                Files.createDirectories(directory.getParent());
            }
            Files.createDirectory(directory);
            if (directory.getFileSystem().supportedFileAttributeViews().contains("posix")) {
                Set<PosixFilePermission> permissions = PosixFilePermissions.fromString(mode);
                Files.setPosixFilePermissions(directory, permissions);
            }
        } catch (IOException e) {
            throw new StartException("failed to create " + key + " " + directory + ": " + reason(e), e);
        }
    }

    /** Returns the default of {@code disk-gc}. An upgrade must not start deleting images. */
    boolean collectsGarbageByDefault() {
        return Files.exists(directory.resolve(DISK_GC_FILE));
    }

    /** Returns the engine ID, which is generated once per data directory. */
    String engineId() throws StartException {
        Path file = directory.resolve(ENGINE_ID_FILE);
        try {
            // Earlier versions did not sync the file, so a power cut may have emptied it.
            if (Files.exists(file) && Files.size(file) > 0) {
                return Files.readString(file).strip();
            }
            RandomGenerator random = new SecureRandom();
            String id = new UUID(random.nextLong(), random.nextLong()).toString();
            AtomicFiles.write(file, id.getBytes(StandardCharsets.UTF_8));
            return id;
        } catch (IOException e) {
            throw new StartException("failed to read or write " + file + ": " + reason(e), e);
        }
    }

    @Override
    public void close() {
        closeQuietly(lockFile);
    }

    static String reason(IOException e) {
        return switch (e) {
            case AccessDeniedException _ -> "permission denied; run skepd as root or choose another directory";
            case FileAlreadyExistsException _ -> "a file with that name already exists";
            default -> String.valueOf(e.getMessage());
        };
    }

    private static @Nullable FileLock tryLock(FileChannel channel) throws IOException {
        try {
            return channel.tryLock();
        } catch (OverlappingFileLockException _) {
            return null;
        }
    }

    private static void closeQuietly(@Nullable FileChannel channel) {
        try {
            if (channel != null) {
                channel.close();
            }
        } catch (IOException _) {
            // The descriptor is closed despite the error, which releases the lock.
        }
    }
}
