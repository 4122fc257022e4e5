package io.skep.engine.replica;

import io.skep.engine.file.HostMounts;
import io.skep.linux.KernelFile;
import io.skep.linux.OpenFile;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;

/**
 * A replica's use of the host's disk. A write into a hole fails if that is full, which DRBD takes for a failed disk. So
 * the volume offers only as much space as the host can spare. Not thread-safe.
 */
public final class ReplicaSpace {
    /** A file that is deleted when the host is full, to free space for the writes under way, and for a recovery. */
    static final String RESERVE = "reserve";

    private static final long RESERVE_BYTES = 64 << 20;
    private static final long MARGIN_BYTES_MAX = 1L << 30;
    private static final long FULL_BYTES = 16 << 20;
    private static final long BLOCK_BYTES = 4096;

    private final DrbdResource resource;
    private final LoopFile data;
    private final LoopFile metadata;
    private final LoopFile reserve;
    private final ReplicaTrimmer trimmer;
    private final Path hostDirectory;

    /** By replica: what its file system has accepted, and its file does not take yet. */
    private final Map<Path, Long> promised;

    private String hostType = "";
    private boolean journalReserved;
    private boolean full;

    ReplicaSpace(
            DrbdResource resource, LoopFile data, LoopFile metadata, ReplicaTrimmer trimmer, Map<Path, Long> promised) {
        this.resource = resource;
        this.data = data;
        this.metadata = metadata;
        this.reserve = new LoopFile(data.file().resolveSibling(RESERVE));
        this.trimmer = trimmer;
        this.hostDirectory = resource.directory().resolveSibling(".").normalize();
        this.promised = promised;
    }

    /** Returns the free space of a disk beyond the margin that replicas leave. It may be negative. */
    static long spareBytes(Path directory) {
        return directory.toFile().getUsableSpace() - marginBytes(directory);
    }

    private static long marginBytes(Path directory) {
        return Math.min(MARGIN_BYTES_MAX, directory.toFile().getTotalSpace() / 20);
    }

    private String hostType() throws IOException {
        if (hostType.isEmpty()) {
            hostType = HostMounts.containing(hostDirectory).type();
        }
        return hostType;
    }

    /** Elsewhere, as on Btrfs after a snapshot and on ZFS, even an overwrite takes new space. */
    private boolean writesInPlace() throws IOException {
        return Set.of("ext4", "xfs").contains(hostType());
    }

    /** Returns whether the replica has all the space that a write to it can need. */
    private boolean isPreallocated() throws IOException {
        return !resource.isSparse() && writesInPlace() && data.allocatedBytes() >= data.sizeBytes();
    }

    /** Prepares the empty directory of a replica. */
    void prepareDirectory() throws IOException {
        if (hostType().equals("btrfs")) {
            var _ = Programs.run("chattr", "+C", resource.directory().toString());
        }
    }

    /** Only direct writes to these file systems are known to fail as a whole on a full disk. */
    void prepareDevice(String device) throws IOException {
        boolean whole = writesInPlace() || (hostType().equals("btrfs") && resource.isSparse());
        if (!isPreallocated() && !(whole && LoopFile.usesDirectIo(device))) {
            LoopFile.writeSinglePages(device);
        }
    }

    public long diskBytes() throws IOException {
        return data.allocatedBytes() + metadata.allocatedBytes() + reserve.allocatedBytes();
    }

    /** Returns whether a write to the replica may have failed for lack of space. */
    public boolean isHostFull() throws IOException {
        return hostDirectory.toFile().getUsableSpace() < FULL_BYTES && !isPreallocated();
    }

    /**
     * Returns whether a standby can take more data.
     *
     * @param connected whether it may use part of the margin, so that a primary on an equal disk is full first
     */
    public boolean hasRoom(long bytes, boolean connected) throws IOException {
        return spareBytes(hostDirectory) + (connected ? marginBytes(hostDirectory) / 4 : 0) >= bytes
                || (data.sizeBytes() > 0 && isPreallocated());
    }

    /** Returns whether the mounted volume was full, or nearly so, at the last {@link #tend}. */
    public boolean isFull() {
        return full;
    }

    /** Adapts the reservations, and the free space of a mounted volume, to the host's. Call it about once a second. */
    public void tend() throws IOException {
        releaseReserveIfFull();
        DrbdStatus status = resource.status();
        if (status == null || status.isDiskless()) {
            return;
        } else if (status.isPrimary() && resource.fileSystem().isMounted()) {
            limit(!status.suspended());
        }
        // A sync turns zeros into holes.
        journalReserved &= status.isPrimary() || status.isInSync();
        if (!resource.isSparse()) {
            refill();
        } else if (spareBytes(hostDirectory) > 4 * RESERVE_BYTES) {
            reserve.extend(RESERVE_BYTES, false);
            if (!journalReserved && (status.isPrimary() || status.isInSync())) {
                allocate(ReplicaFileSystem.JOURNAL);
                journalReserved = true;
            }
        }
    }

    void releaseReserveIfFull() throws IOException {
        if (isHostFull()) {
            Files.deleteIfExists(reserve.file());
        }
    }

    /** fstrim punches holes into the files of both nodes. */
    private void refill() throws IOException {
        long holeBytes = data.sizeBytes() - data.allocatedBytes();
        if (holeBytes > 0 && writesInPlace() && holeBytes < spareBytes(hostDirectory)) {
            allocate(new DataRange(0, data.sizeBytes()));
        }
    }

    private void allocate(DataRange range) throws IOException {
        try (OpenFile file = data.open(true)) {
            var _ = file.allocate(range.start(), range.bytes());
        }
    }

    /** Limits a volume that has just been mounted. */
    public void limit() throws IOException {
        limit(false);
    }

    /** ext4 withholds its reserved clusters from root too, and keeps that limit while the daemon is stopped. */
    private void limit(boolean trim) throws IOException {
        ReplicaFileSystem fileSystem = resource.fileSystem();
        File volume = resource.mountPoint().toFile();
        long total = volume.getTotalSpace();
        long free = volume.getFreeSpace();
        long dirty =
                KernelFile.read(fileSystem.setting("delayed_allocation_blocks").toString())
                                .number()
                        * BLOCK_BYTES;
        long stored = data.allocatedBytes() - (journalReserved ? ReplicaFileSystem.JOURNAL.bytes() : 0);
        // Negative for files that an app has allocated and not written, but also if ZFS compresses them.
        long surplus = stored - (total - free - dirty);
        long offered = free;
        if (isPreallocated()) {
            forgetPromises();
        } else {
            promised.put(resource.directory(), dirty + (hostType().equals("zfs") ? 0 : Math.max(0, -surplus)));
            offered = Math.max(
                    0,
                    spareBytes(hostDirectory)
                            - promised.values().stream()
                                    .mapToLong(Long::longValue)
                                    .sum());
        }
        // The kernel's own minimum is for the metadata of delayed writes.
        long withheld = Math.max(Math.min(total / 50, 16 << 20), free - offered);
        Files.writeString(fileSystem.setting("reserved_clusters"), Long.toString(withheld / BLOCK_BYTES));
        full = free - withheld < Math.min(total / 50, FULL_BYTES) * (full ? 4 : 1);
        if (resource.isSparse() && trim) {
            trimmer.step(surplus, Math.clamp(offered / 4, 4 << 20, Math.max(RESERVE_BYTES, stored / 50)));
        }
    }

    void forgetPromises() {
        promised.remove(resource.directory());
    }
}
