package io.skep.engine.replica;

import io.skep.common.ReplicaPorts;
import io.skep.engine.file.HostMounts;
import io.skep.engine.volume.ReplicaData;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import io.skep.linux.KernelFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.Lock;
import org.jspecify.annotations.Nullable;

/**
 * One DRBD resource on two files, data and metadata, with an ext4 file system. Its state is in the kernel and in files,
 * so a restarted daemon continues with it. Not thread-safe.
 */
public final class DrbdResource {
    static final String MINOR = "minor-";
    static final String FAILED = "failed";

    private static final String SETUP = "drbdsetup-84";
    private static final long MEBIBYTE = 1 << 20;
    private static final Duration FILE_SYSTEM_WAIT = Duration.ofSeconds(3);
    private static final Duration UNMOUNT_WAIT = Duration.ofSeconds(60);

    private final DrbdHost host;
    private final Path directory;
    private final Path runDirectory;
    private final int number;
    private final String minor;
    private final String name;
    private final LoopFile data;
    private final LoopFile metadata;

    /** A program that uses the file system. It blocks while that is frozen, and the caller has to end the freeze. */
    private @Nullable Process pending;

    private long fileSystemBytes;

    DrbdResource(DrbdHost host, Path directory, Path runDirectory, int number) {
        this.host = host;
        this.directory = directory;
        this.runDirectory = runDirectory;
        this.number = number;
        this.minor = Integer.toString(number);
        this.name = "skep-" + directory.getFileName();
        this.data = new LoopFile(directory.resolve("data.img"));
        this.metadata = new LoopFile(directory.resolve("meta.img"));
    }

    public Path directory() {
        return directory;
    }

    public Path mountPoint() {
        return directory.resolve(ReplicaData.MOUNT);
    }

    public long sizeBytes() throws IOException {
        return data.sizeBytes();
    }

    /** Returns null if the resource is down. */
    public @Nullable DrbdStatus status() throws IOException {
        return isSetUp() ? host.status(number) : null;
    }

    /** A restored cluster may have given the number to another replica. */
    private boolean isSetUp() throws IOException {
        return Files.isSymbolicLink(link()) && Files.readSymbolicLink(link()).equals(directory);
    }

    private Path link() {
        return runDirectory.resolve(MINOR + minor);
    }

    /** Brings the resource up, or gives it its disk back. */
    public void attach(long sizeBytes, boolean create) throws IOException {
        if (status() != null) {
            // It may be frozen, so it must neither wait for others nor delay them.
            attachDisk(sizeBytes, create);
            return;
        }
        Lock turn = host.awaitSetupTurn();
        try {
            attachDisk(sizeBytes, create);
        } finally {
            turn.unlock();
        }
    }

    private void attachDisk(long sizeBytes, boolean create) throws IOException {
        Path complete = directory.resolve("created");
        boolean blank = !Files.exists(complete);
        if (blank && !create) {
            throw new IOException("its replica is missing from " + directory);
        }
        host.prepare();
        if (!isSetUp() && host.status(number) != null) {
            throw new IOException("another replica uses /dev/drbd" + minor + "; reboot the node");
        }
        if (blank) {
            Files.createDirectories(directory);
            allocate(sizeBytes);
            editMetadata("create-md");
            AtomicFiles.write(complete, new byte[0]);
            DiskSync.directory(directory.resolveSibling("."));
        }
        Files.deleteIfExists(link());
        Files.createSymbolicLink(link(), directory);
        if (host.status(number) == null) {
            setup("new-resource", name);
            setup("new-minor", name, minor, "0");
        }
        editMetadata("apply-al");
        if (Files.exists(directory.resolve(FAILED))) {
            outdate();
            AtomicFiles.delete(directory.resolve(FAILED));
        }
        setup(
                "attach",
                minor,
                data.attach(),
                metadata.attach(),
                "flexible",
                "--fencing=resource-and-stonith",
                "--on-io-error=detach",
                "--c-plan-ahead=0",
                "--resync-rate=40M",
                "--c-min-rate=0");
        // Attaching accepts only "detach".
        setup("disk-options", minor, "--on-io-error=call-local-io-error");
    }

    /** An inconsistent replica cannot be marked, and DRBD does not promote it either. */
    private void outdate() throws IOException {
        if (!metadataCommand("dstate").contains("Inconsistent")) {
            editMetadata("outdate");
        }
    }

    private void editMetadata(String command) throws IOException {
        var _ = metadataCommand(command);
    }

    private String metadataCommand(String command) throws IOException {
        return Programs.run("drbdmeta", "--force", minor, "v08", metadata.attach(), "flex-external", command);
    }

    /** Extends the files. The metadata has a bit for each block of 4 KiB. */
    public void allocate(long sizeBytes) throws IOException {
        long bytes = Math.ceilDiv(sizeBytes, MEBIBYTE) * MEBIBYTE;
        metadata.allocate((Math.ceilDiv(bytes / (8 * 4096), MEBIBYTE) + 2) * MEBIBYTE);
        data.allocate(bytes);
    }

    /**
     * Starts to connect. The timeouts make either node notice a lost peer in about 8 seconds, and a hung one in 12.
     *
     * @param label is returned by {@link #peer}
     */
    public void connect(String localAddress, String peerAddress, String secret, boolean discard, String label)
            throws IOException {
        String local = endpoint(localAddress);
        String remote = endpoint(peerAddress);
        Files.write(peerFile(), List.of(local, remote, label));
        List<String> arguments = new ArrayList<>(List.of(
                "connect",
                name,
                local,
                remote,
                "--protocol=C",
                "--ping-int=5",
                "--ping-timeout=30",
                "--timeout=40",
                "--connect-int=5",
                "--ko-count=3",
                "--cram-hmac-alg=sha256",
                "--shared-secret=" + secret));
        if (discard) {
            arguments.add("--discard-my-data");
        }
        setup(arguments.toArray(String[]::new));
    }

    private String endpoint(String address) {
        return (address.contains(":") ? "ipv6:[" + address + "]:" : "ipv4:" + address + ":") + ReplicaPorts.of(number);
    }

    private Path peerFile() {
        return runDirectory.resolve(name + ".peer");
    }

    /** Returns the label of the last connection, or the empty string. */
    public String peer() throws IOException {
        List<String> lines = Files.exists(peerFile()) ? Files.readAllLines(peerFile()) : List.of();
        return lines.size() < 3 ? "" : lines.get(2);
    }

    /** Drops the connection without an agreement, which would let a primary continue. */
    public void disconnect() throws IOException {
        DrbdStatus status = status();
        if (status != null && !status.isStandalone()) {
            List<String> endpoints = Files.readAllLines(peerFile());
            setup("disconnect", endpoints.get(0), endpoints.get(1), "--force");
        }
    }

    public boolean mayWriteAlone() {
        return Files.exists(runDirectory.resolve(name + ".alone"));
    }

    public void setMayWriteAlone(boolean permitted) throws IOException {
        Path file = runDirectory.resolve(name + ".alone");
        if (permitted) {
            Files.writeString(file, "");
        } else {
            Files.deleteIfExists(file);
        }
    }

    public void resume() throws IOException {
        setup("resume-io", minor);
    }

    /**
     * Makes the resource the primary.
     *
     * @param force whether the replica counts as up to date, whatever it is
     */
    public void promote(boolean force) throws IOException {
        setup(force ? new String[] {"primary", minor, "--force"} : new String[] {"primary", minor});
    }

    /** The file is zeroed, so nothing needs initializing. With an inode for each block, the two run out together. */
    public void format() throws IOException {
        var _ = Programs.run(
                "mkfs.ext4",
                "-q",
                "-m0",
                "-b4096",
                "-i4096",
                "-Enodiscard,lazy_itable_init=1,lazy_journal_init=1",
                "/dev/drbd" + minor);
    }

    public boolean isMounted() throws IOException {
        return HostMounts.isMounted(mountPoint());
    }

    /** Returns whether the file system is mounted; if not, that continues in the background. */
    public boolean mount() throws IOException {
        if (awaitPending(Duration.ZERO) && !isMounted()) {
            Files.createDirectories(mountPoint());
            pending = Programs.start(
                    "mount",
                    "-t",
                    "ext4",
                    "-o",
                    "noinit_itable",
                    "/dev/drbd" + minor,
                    mountPoint().toString());
        }
        return awaitPending(FILE_SYSTEM_WAIT) && isMounted();
    }

    /** Returns whether no program is at work on the file system, and throws if the last one has failed. */
    private boolean awaitPending(Duration timeout) throws IOException {
        Process process = pending;
        if (process != null && (!process.isAlive() || Programs.awaitExit(process, timeout))) {
            pending = null;
            var _ = Programs.result("a change to the file system", process);
        }
        return pending == null;
    }

    /** Makes the device and its mounted file system as large as both replicas allow. */
    public void growFileSystem() throws IOException {
        DrbdStatus status = status();
        if (status == null || status.isSyncing() || !awaitPending(Duration.ZERO)) {
            return;
        }
        if (deviceBytes() < data.sizeBytes()) {
            // New blocks are zero in both files. A peer that is away grows before it connects.
            setup("resize", minor, status.isConnected() ? "--assume-clean" : "--assume-peer-has-space");
        }
        if (deviceBytes() != fileSystemBytes) {
            fileSystemBytes = deviceBytes();
            pending = Programs.start("resize2fs", "/dev/drbd" + minor);
        }
    }

    public long deviceBytes() {
        return KernelFile.read("/sys/block/drbd" + minor + "/size").number() * 512;
    }

    /**
     * Fails all writes, frozen ones too, which lets their processes die. The disk goes first, so that no write is
     * completed.
     */
    public void abortWrites() throws IOException {
        disconnect();
        DrbdStatus status = status();
        if (status != null && !status.isDiskless()) {
            setup("detach", minor, "--force");
        }
        status = status();
        if (status != null && !status.isDiskless()) {
            throw new IOException("DRBD has not detached the disk of /dev/drbd" + minor);
        } else if (status != null) {
            resume();
        }
    }

    /** Unmounts the file system, which no container may use, and makes the resource a secondary. */
    public void demote() throws IOException {
        finishPending();
        if (isMounted()) {
            pending = Programs.start("umount", mountPoint().toString());
            finishPending();
            if (isMounted()) {
                throw new IOException("failed to unmount " + mountPoint() + "; stop the programs that use it");
            }
        }
        // This also detaches the copies of the mount in other mount namespaces.
        Files.deleteIfExists(mountPoint());
        DrbdStatus status = status();
        if (status != null && status.isPrimary()) {
            setup("secondary", minor);
        }
    }

    /** The caller checks the result, because aborted writes make the program fail. */
    private void finishPending() throws IOException {
        Process process = pending;
        for (long waited = 0; process != null && !Programs.awaitExit(process, Duration.ofSeconds(1)); waited++) {
            DrbdStatus status = status();
            if (status != null && status.suspended()) {
                abortWrites();
            } else if (waited > UNMOUNT_WAIT.toSeconds()) {
                throw new IOException("the file system in " + mountPoint() + " does not respond");
            }
        }
        pending = null;
    }

    /** Takes a secondary down. A connected primary continues, and this replica becomes outdated. */
    public void down() throws IOException {
        DrbdStatus status = status();
        if (status != null) {
            if (status.peerRole().equals("Primary") && !status.peerDisk().equals("UpToDate")) {
                // DRBD refuses to take the last good disk from a primary.
                disconnect();
            }
            setup("down", name);
        }
        data.detach();
        metadata.detach();
        setMayWriteAlone(false);
        Files.deleteIfExists(peerFile());
        if (isSetUp()) {
            Files.delete(link());
        }
    }

    private static void setup(String... arguments) throws IOException {
        var _ = Programs.run(SETUP, arguments);
    }
}
