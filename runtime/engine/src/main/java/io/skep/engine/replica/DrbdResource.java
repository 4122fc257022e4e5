package io.skep.engine.replica;

import io.skep.common.volume.ReplicaPorts;
import io.skep.engine.volume.ReplicaData;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import io.skep.linux.KernelFile;
import io.skep.linux.OpenFile;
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
    private static final String CREATED = "created";
    private static final String SPARSE = "sparse";
    private static final String COMPARISON_OPTION = "--verify-alg=sha256";
    private static final int SEED_RANGES_MAX = 4096;
    private static final Duration WRITE_WAIT = Duration.ofSeconds(30);

    /** ext4 in Linux 6.1 silently punches no holes beyond 4 TiB, and the replica may grow while it is attached. */
    private static final long THIN_SYNC_BYTES_MAX = 2L << 40;

    private final DrbdHost host;
    private final Path directory;
    private final Path runDirectory;
    private final int number;
    private final String minor;
    private final String name;
    private final LoopFile data;
    private final LoopFile metadata;
    private final FileSystemJobs jobs;
    private final ReplicaFileSystem fileSystem;
    private final ReplicaSpace space;
    private final ReplicaComparison comparison;
    private @Nullable Long seedDeadlineNanos;

    DrbdResource(DrbdHost host, Path directory, Path runDirectory, int number) {
        this.host = host;
        this.directory = directory;
        this.runDirectory = runDirectory;
        this.number = number;
        this.minor = Integer.toString(number);
        this.name = "skep-" + directory.getFileName();
        this.data = new LoopFile(directory.resolve("data.img"));
        this.metadata = new LoopFile(directory.resolve("meta.img"));
        this.jobs = new FileSystemJobs(runDirectory.resolve(name));
        this.fileSystem = new ReplicaFileSystem(this, data, jobs);
        this.space = new ReplicaSpace(
                this, data, metadata, new ReplicaTrimmer(data, mountPoint(), jobs), host.promisedBytes());
        this.comparison = new ReplicaComparison(this, data, new DifferingFiles(device(), data.file(), jobs));
    }

    public ReplicaFileSystem fileSystem() {
        return fileSystem;
    }

    public ReplicaSpace space() {
        return space;
    }

    public ReplicaComparison comparison() {
        return comparison;
    }

    String device() {
        return "/dev/drbd" + minor;
    }

    public boolean exists() {
        return Files.exists(directory.resolve(CREATED));
    }

    public boolean isSparse() {
        return Files.exists(directory.resolve(SPARSE));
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

    /** Creates the files of a sparse replica, which must not exist. */
    public void createSparse(DrbdSeed seed) throws IOException {
        seed.validate();
        Lock turn = host.awaitSetupTurn();
        try {
            prepare();
            beginCreation();
            AtomicFiles.write(directory.resolve(SPARSE), new byte[0]);
            allocate(seed.sizeBytes());
            storedMetadata().write(seed, runDirectory.resolve(name + ".seed"));
            completeCreation();
        } finally {
            turn.unlock();
        }
    }

    private void beginCreation() throws IOException {
        if (exists()) {
            throw new IOException("a replica exists in " + directory);
        }
        // What is not copied has to be zero.
        data.detach();
        metadata.detach();
        Files.deleteIfExists(data.file());
        Files.deleteIfExists(metadata.file());
        Files.deleteIfExists(failureNote());
        Files.createDirectories(directory);
        space.prepareDirectory();
    }

    private void completeCreation() throws IOException {
        var _ = Programs.run("sync", metadata.attach(0));
        AtomicFiles.write(directory.resolve(CREATED), new byte[0]);
        DiskSync.directory(directory.resolveSibling("."));
    }

    /** Describes a primary's data for one blank standby. Returns null until its bitmap records all further writes. */
    public @Nullable DrbdSeed seed() throws IOException {
        long generation = bitmapGeneration();
        if (seedDeadlineNanos == null) {
            seedDeadlineNanos = System.nanoTime() + WRITE_WAIT.toNanos();
        }
        // A write that only the former standby has completed is neither in the bitmap nor in the file.
        if (generation == 0 || (data.isBeingWritten() && System.nanoTime() - seedDeadlineNanos < 0)) {
            return null;
        }
        seedDeadlineNanos = null;
        comparison.restart(false);
        try (OpenFile file = data.open(false)) {
            // Some versions of ZFS take unflushed data for a hole.
            file.sync();
            return DrbdSeed.of(generation, deviceBytes(), DataRange.cover(file, SEED_RANGES_MAX));
        }
    }

    private long bitmapGeneration() throws IOException {
        String generations = Programs.run(SETUP, "get-gi", minor);
        if (!generations.matches("(\\p{XDigit}{16}:){4}.*")) {
            throw new IOException("failed to read the generations of " + device() + ": " + generations);
        }
        return Long.parseUnsignedLong(generations.split(":", -1)[1], 16);
    }

    /**
     * Brings the resource up, or gives it its disk back.
     *
     * @param create whether a missing replica is created blank and preallocated
     */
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
        if (!exists() && !create) {
            throw new IOException("its replica is missing from " + directory);
        }
        space.releaseReserveIfFull();
        prepare();
        if (!exists()) {
            beginCreation();
            allocate(sizeBytes);
            editMetadata("create-md");
            completeCreation();
        }
        Files.deleteIfExists(link());
        Files.createSymbolicLink(link(), directory);
        if (host.status(number) == null) {
            setup("new-resource", name);
            setup("new-minor", name, minor, "0");
        }
        editMetadata("apply-al");
        if (Files.exists(directory.resolve(FAILED)) || Files.exists(failureNote())) {
            outdate();
            AtomicFiles.delete(directory.resolve(FAILED));
            Files.deleteIfExists(failureNote());
        }
        // Large sectors allow direct I/O on any disk. The apps of earlier volumes may rely on small ones.
        String disk = data.attach(isSparse() ? 4096 : 512);
        space.prepareDevice(disk);
        setup(
                "attach",
                minor,
                disk,
                metadata.attach(0),
                "flexible",
                "--fencing=resource-and-stonith",
                "--on-io-error=detach",
                "--c-plan-ahead=0",
                "--resync-rate=40M",
                "--c-min-rate=0",
                "--rs-discard-granularity=" + (isSparse() && sizeBytes() < THIN_SYNC_BYTES_MAX ? 65536 : 0));
        // Attaching accepts only "detach".
        setup("disk-options", minor, "--on-io-error=call-local-io-error");
    }

    private void prepare() throws IOException {
        host.prepare();
        if (!isSetUp() && host.status(number) != null) {
            throw new IOException("another replica uses " + device() + "; reboot the node");
        }
    }

    /** The handler's second mark, in case the disk refuses the first. */
    private Path failureNote() {
        return runDirectory.resolve(directory.getFileName() + "." + FAILED);
    }

    /** An inconsistent replica cannot be marked, and DRBD does not promote it either. */
    private void outdate() throws IOException {
        if (!storedMetadata().run("dstate").contains("Inconsistent")) {
            editMetadata("outdate");
        }
    }

    private void editMetadata(String command) throws IOException {
        var _ = storedMetadata().run(command);
    }

    private DrbdMetadata storedMetadata() throws IOException {
        return new DrbdMetadata("drbdmeta", minor, metadata.attach(0));
    }

    /** Extends the files. The metadata has a bit for each block of 4 KiB. */
    public void allocate(long sizeBytes) throws IOException {
        long bytes = Math.ceilDiv(sizeBytes, MEBIBYTE) * MEBIBYTE;
        metadata.extend((Math.ceilDiv(bytes / (8 * 4096), MEBIBYTE) + 2) * MEBIBYTE, false);
        data.extend(bytes, isSparse());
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
                "--shared-secret=" + secret,
                // DRBD refuses a peer with another setting.
                COMPARISON_OPTION));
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

    /** For a connection from before an upgrade. DRBD passes the setting on to the peer. */
    void enableComparisons() throws IOException {
        if (!isSparse()) {
            List<String> endpoints = Files.readAllLines(peerFile());
            setup("net-options", endpoints.get(0), endpoints.get(1), COMPARISON_OPTION);
        }
    }

    /** Starts to compare a part of both replicas. */
    void compare(DataRange range) throws IOException {
        setup("verify", minor, "--start=" + range.start() / 512, "--stop=" + range.end() / 512);
    }

    /** Makes the device and its mounted file system as large as both replicas allow. */
    public void growFileSystem() throws IOException {
        DrbdStatus status = status();
        if (status != null && !status.isSyncing() && !status.isComparing() && deviceBytes() < data.sizeBytes()) {
            // New blocks are zero in both files. A peer that is away grows before it connects.
            setup("resize", minor, status.isConnected() ? "--assume-clean" : "--assume-peer-has-space");
        }
        fileSystem.grow();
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
        fileSystem.unmount();
        space.forgetPromises();
        DrbdStatus status = status();
        if (status != null && status.isPrimary()) {
            setup("secondary", minor);
        }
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
        jobs.deleteLogs();
        Files.deleteIfExists(peerFile());
        if (isSetUp()) {
            Files.delete(link());
        }
    }

    private static void setup(String... arguments) throws IOException {
        var _ = Programs.run(SETUP, arguments);
    }
}
