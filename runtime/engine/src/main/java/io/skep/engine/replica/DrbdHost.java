package io.skep.engine.replica;

import io.skep.common.text.ShellWords;
import io.skep.common.volume.ReplicaPorts;
import io.skep.linux.KernelFile;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * The DRBD module of this host, and the handler that the kernel calls.
 *
 * <p>A primary that loses its peer freezes, and asks the handler. That only looks for a file, so a permission works
 * without the daemon. Thread-safe.
 */
public final class DrbdHost {
    private static final Path STATUS = Path.of("/proc/drbd");
    private static final Path HANDLER_SETTING = Path.of("/sys/module/drbd/parameters/usermode_helper");
    private static final int HANDLER_LENGTH_MAX = 79;
    private static final String SETUP = "drbdsetup-84";
    private static final String TRIAL = "skep_trial";

    /** Above those of replicas. {@code skep doctor} takes the next one. */
    private static final int TRIAL_MINOR = 1000;

    private final Path directory;
    private final Path runDirectory;
    private final Lock setup = new ReentrantLock(true);
    private final Map<Path, Long> promisedBytes = new ConcurrentHashMap<>();
    private boolean prepared;

    /**
     * Does no I/O, so that a host without replicas pays nothing.
     *
     * @param directory of the replicas
     * @param runDirectory is emptied by a boot
     */
    public DrbdHost(Path directory, Path runDirectory) {
        this.directory = directory;
        this.runDirectory = runDirectory;
    }

    /**
     * Returns the resource of a replica, which need not exist yet.
     *
     * @param number unique among the replicas of this host
     */
    public DrbdResource resource(String id, int number) throws IOException {
        if (!id.matches("[a-z0-9][a-z0-9-]{0,39}") || number < 0 || number >= ReplicaPorts.COUNT) {
            throw new IOException("invalid replica \"" + id + "\"");
        }
        Path replicas = Files.createDirectories(directory).toRealPath();
        // The files are whole file systems.
        Files.setAttribute(replicas, "unix:mode", 0700);
        return new DrbdResource(this, replicas.resolve(id), Files.createDirectories(runDirectory), number);
    }

    /** Returns the resources that have been set up since the host booted. */
    public List<DrbdResource> active() throws IOException {
        List<DrbdResource> resources = new ArrayList<>();
        if (Files.isDirectory(runDirectory)) {
            try (DirectoryStream<Path> links = Files.newDirectoryStream(runDirectory, DrbdResource.MINOR + "*")) {
                for (Path link : links) {
                    resources.add(resource(
                            String.valueOf(Files.readSymbolicLink(link).getFileName()),
                            Integer.parseInt(
                                    String.valueOf(link.getFileName()).substring(DrbdResource.MINOR.length()))));
                }
            }
        }
        return resources;
    }

    /** Shared by the instances of {@link ReplicaSpace}. */
    Map<Path, Long> promisedBytes() {
        return promisedBytes;
    }

    @Nullable
    DrbdStatus status(int minor) throws IOException {
        return Files.exists(STATUS)
                ? DrbdStatus.parse(Files.readString(STATUS, StandardCharsets.ISO_8859_1), minor)
                : null;
    }

    /**
     * Resources come up one at a time, because their programs would compete for loop devices, and make a small node
     * miss its heartbeats. The caller unlocks.
     */
    Lock awaitSetupTurn() throws IOException {
        try {
            setup.lockInterruptibly();
            return setup;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("the operation was cancelled");
        }
    }

    /** Throws unless drbd-utils is installed. Starts no program. */
    public static void requireTools() throws IOException {
        var _ = Programs.find(SETUP);
    }

    /** Creates and removes a device without a disk. A kernel may have the module, and still refuse that. */
    public void tryDevice() throws IOException {
        loadModule();
        if (Files.exists(Path.of("/sys/block/drbd" + TRIAL_MINOR))) {
            // A daemon was killed during its trial.
            var _ = Programs.run(SETUP, "down", TRIAL);
        }
        var _ = Programs.run(SETUP, "new-resource", TRIAL);
        try {
            var _ = Programs.run(SETUP, "new-minor", TRIAL, Integer.toString(TRIAL_MINOR), "0");
        } catch (IOException e) {
            long pageKibibytes = KernelFile.read("/proc/self/smaps").number("KernelPageSize:");
            throw new IOException(
                    pageKibibytes > 4
                            ? "DRBD does not work with the kernel's page size of " + pageKibibytes
                                    + " KiB; boot a kernel with 4 KiB pages (on a Raspberry Pi 5, add kernel=kernel8.img to /boot/firmware/config.txt)"
                            : "DRBD cannot create a device; see the kernel's log (" + e.getMessage() + ")",
                    e);
        } finally {
            var _ = Programs.run(SETUP, "down", TRIAL);
        }
    }

    private Path handler() throws IOException {
        return (Files.exists(directory) ? directory.toRealPath() : directory).resolve("handler");
    }

    private void loadModule() throws IOException {
        requireTools();
        if (!Files.exists(STATUS)) {
            try {
                var _ = Programs.run("modprobe", "drbd");
            } catch (IOException e) {
                throw new IOException("the kernel lacks DRBD; on Ubuntu, install linux-modules-extra", e);
            }
        }
        String status = Files.readString(STATUS, StandardCharsets.ISO_8859_1);
        Path handler = handler();
        if (!status.startsWith("version: 8.4")) {
            throw new IOException("the host has another DRBD than the kernel's own version 8.4; remove that module");
        } else if (status.lines().anyMatch(line -> line.contains(" cs:") && !line.contains(" cs:Unconfigured"))
                && !Files.readString(HANDLER_SETTING).strip().equals(handler.toString())) {
            throw new IOException("another program uses DRBD on this host, and DRBD has only one handler");
        } else if (handler.toString().length() > HANDLER_LENGTH_MAX) {
            throw new IOException("DRBD cannot run " + handler + ", whose path is too long; use a shorter data-root");
        }
    }

    /** Loads the module, and installs the handler. */
    synchronized void prepare() throws IOException {
        if (prepared) {
            return;
        }
        loadModule();
        Path handler = handler();
        // The disk may be full.
        if (!Files.isExecutable(handler)
                || !KernelFile.read(handler.toString()).text().equals(handlerScript(runDirectory))) {
            Path written = handler.resolveSibling("handler.new");
            Files.writeString(written, handlerScript(runDirectory));
            Files.setAttribute(written, "unix:mode", 0700);
            Files.move(written, handler, StandardCopyOption.ATOMIC_MOVE);
        }
        if (!Files.isExecutable(handler)) {
            throw new IOException("DRBD cannot run " + handler + "; mount its file system without noexec");
        }
        Files.writeString(HANDLER_SETTING, handler.toString());
        prepared = true;
    }

    /**
     * Exit code 4 tells DRBD that the peer is outdated. A replica that has had an I/O error would call itself
     * consistent after a reboot, so it is marked, unless it is a primary whose peer is no better.
     */
    private static String handlerScript(Path runDirectory) {
        return """
            #!/bin/sh
            run=%1$s
            case $1 in
              fence-peer) [ -e "$run/$2.alone" ] && exit 4; exit 1 ;;
              local-io-error)
                line=$(grep "^ *${2#minor-}: " /proc/drbd)
                case $line in *ro:Primary*/UpToDate\\ *|*ro:Secondary*)
                  replica=$(readlink "$run/$2")
                  true >"$run/${replica##*/}.%2$s"
                  true >"$replica/%2$s" || { rm -f "$replica/%3$s"; true >"$replica/%2$s"; }
                  sync "$replica" ;;
                esac ;;
            esac
            exit 0
            """.formatted(ShellWords.quote(runDirectory.toString()), DrbdResource.FAILED, ReplicaSpace.RESERVE);
    }
}
