package io.skep.task.data.replica;

import com.google.protobuf.Timestamp;
import io.grpc.Status;
import io.skep.agent.exec.ReplicaDevice;
import io.skep.agent.exec.ReplicaDevice.Disk;
import io.skep.agent.exec.ReplicaDevice.Link;
import io.skep.common.EngineException;
import io.skep.common.network.Subnet;
import io.skep.common.volume.ReplicaPorts;
import io.skep.engine.container.Container;
import io.skep.engine.container.Containers;
import io.skep.engine.container.VolumeUsers;
import io.skep.engine.replica.DrbdResource;
import io.skep.engine.replica.DrbdSeed;
import io.skep.engine.replica.DrbdStatus;
import io.skep.engine.replica.ReplicaFileSystem;
import io.skep.engine.volume.ReplicaData;
import io.skep.engine.volume.Volumes;
import io.skep.linux.AtomicFiles;
import io.skep.linux.KernelFile;
import io.skep.network.kernel.ReplicaEncryption;
import io.skep.wire.Peer;
import io.skep.wire.ReplicaHealth;
import io.skep.wire.ReplicaOrder;
import io.skep.wire.ReplicaSeed;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** A replica on this host: a DRBD resource, and the engine's volume in its file system. */
final class EngineReplica implements ReplicaDevice {
    /** The volume grows when less than this part of it is free, so that a fast writer does not fill it first. */
    private static final double FREE_MIN = 0.3;

    private static final long FREE_BYTES_ENOUGH = 32L << 30;
    private static final long HEADROOM_BYTES_MIN = 128L << 20;

    /** A sparse volume grows when half of this is left. A larger device would cost memory: 32 KiB for each GiB. */
    private static final long SPARSE_HEADROOM_BYTES = 128L << 30;

    private static final Duration KILL_WAIT = Duration.ofSeconds(30);

    private final DrbdResource resource;
    private final String id;
    private final String name;
    private final Volumes volumes;
    private final Containers containers;
    private final ReplicaEncryption encryption;
    private ReplicaOrder order;
    private long seedRequest;
    private boolean labelled;

    EngineReplica(
            DrbdResource resource,
            String name,
            ReplicaOrder order,
            Volumes volumes,
            Containers containers,
            ReplicaEncryption encryption) {
        this.resource = resource;
        this.id = String.valueOf(resource.directory().getFileName());
        this.name = name;
        this.order = order;
        this.volumes = volumes;
        this.containers = containers;
        this.encryption = encryption;
    }

    /** Takes a newer order of the same operation. */
    void update(ReplicaOrder next) {
        order = next;
    }

    DrbdResource resource() {
        return resource;
    }

    /** Returns the size of a replica for this much data. A fifteenth goes to the inode tables. */
    static long sizeFor(long dataBytes, boolean sparse) {
        if (sparse) {
            return ((dataBytes * 16 / 15) >> 30 << 30) + SPARSE_HEADROOM_BYTES;
        }
        return (dataBytes + Math.clamp(dataBytes * 2 / 3, HEADROOM_BYTES_MIN, 2 * FREE_BYTES_ENOUGH)) * 16 / 15;
    }

    @Override
    public Status status() throws IOException {
        DrbdStatus status = resource.status();
        boolean known = isVolume();
        if (status == null || !status.isPrimary()) {
            if (known) {
                // Its record has survived a power cut.
                volumes.replicas().detach(id);
            }
            known = false;
        }
        if (status == null) {
            return new Status(Link.STANDALONE, false, false, Disk.DOWN, Disk.DOWN, false, false, false, null, 0);
        }
        Link link = status.isStandalone()
                ? Link.STANDALONE
                : status.isConnected() ? Link.CONNECTED : status.isSyncing() ? Link.SYNCING : Link.CONNECTING;
        return new Status(
                link,
                status.isPrimary(),
                status.peerRole().equals("Primary"),
                disk(status.disk()),
                link == Link.CONNECTED || link == Link.SYNCING ? disk(status.peerDisk()) : Disk.DOWN,
                status.suspended(),
                known && resource.fileSystem().isMounted(),
                resource.mayWriteAlone(),
                link == Link.STANDALONE ? null : peer(link),
                status.percent());
    }

    /** Returns null if the connection is not encrypted as ordered, which makes the controller replace it. */
    private @Nullable Peer peer(Link link) throws IOException {
        String[] label = resource.peer().split(" ", -1);
        boolean encrypted = order.getPair().getEncrypted();
        if (label.length != (encrypted ? 4 : 3)) {
            return null;
        }
        Peer peer = new Peer(label[0], label[1], label[2]);
        return encrypted && link == Link.CONNECTING && !encryption.isProtected(pair(peer)) ? null : peer;
    }

    private ReplicaEncryption.Pair pair(Peer peer) {
        return new ReplicaEncryption.Pair(
                Subnet.address(peer.localAddress()),
                Subnet.address(peer.address()),
                ReplicaPorts.of(order.getPair().getNumber()),
                order.getPair().getSecret());
    }

    private static Disk disk(String state) {
        return switch (state) {
            case "UpToDate" -> Disk.UP_TO_DATE;
            case "Consistent" -> Disk.CONSISTENT;
            case "Outdated" -> Disk.OUTDATED;
            case "Diskless", "Failed" -> Disk.FAILED;
            case "DUnknown" -> Disk.DOWN;
            default -> Disk.INCONSISTENT;
        };
    }

    @Override
    public void attach(long sizeBytes, boolean create) throws IOException {
        resource.attach(sizeBytes, create && !order.getPair().getSparse());
    }

    @Override
    public long seedRequest() {
        if (!order.getPair().getSparse() || resource.exists()) {
            seedRequest = 0;
        } else if (seedRequest == 0) {
            seedRequest = ThreadLocalRandom.current().nextLong(1, Long.MAX_VALUE);
        }
        return seedRequest;
    }

    @Override
    public @Nullable ReplicaSeed seed() throws IOException {
        DrbdSeed seed = resource.seed();
        return seed == null
                ? null
                : ReplicaSeed.newBuilder()
                        .setGeneration(seed.generation())
                        .setSizeBytes(seed.sizeBytes())
                        .addAllRuns(seed.runs())
                        .build();
    }

    @Override
    public void create(ReplicaSeed seed) throws IOException {
        seedRequest = 0;
        resource.createSparse(new DrbdSeed(seed.getGeneration(), seed.getSizeBytes(), seed.getRunsList()));
    }

    @Override
    public boolean hasRoom(long primaryBytes, boolean connected) throws IOException {
        // Only a sync frees what the primary has deleted meanwhile, so the difference may be negative.
        boolean catchesUp = primaryBytes > 0 && order.getPair().getSparse() && !isHostFull();
        return resource.space()
                .hasRoom(catchesUp ? primaryBytes - resource.space().diskBytes() : 0, connected);
    }

    @Override
    public boolean isHostFull() throws IOException {
        return resource.space().isHostFull();
    }

    @Override
    public ReplicaHealth tend() throws IOException {
        resource.space().tend();
        label();
        ReplicaHealth.Builder health =
                ReplicaHealth.newBuilder().setDiskBytes(resource.space().diskBytes());
        DrbdStatus status = resource.status();
        if (status != null) {
            resource.comparison().files().saveBlocks(status);
        }
        if (status == null || !status.isPrimary()) {
            return health.build();
        }
        Instant comparedAt = resource.comparison().completedAt();
        if (comparedAt != null) {
            health.setComparedAt(Timestamp.newBuilder().setSeconds(comparedAt.getEpochSecond()));
        }
        if (status.differingBytes() > 0) {
            health.setDifferingBytes(status.differingBytes())
                    .addAllDifferingFiles(resource.comparison().files().names());
        }
        return health.setFull(resource.space().isFull())
                .setDamaged(resource.fileSystem().hasErrors())
                .build();
    }

    /** For someone who has only the disk. */
    private void label() {
        if (!labelled && resource.exists()) {
            labelled = true;
            String text = """
                    Volume: %s
                    Role: %s

                    data.img is an ext4 file system with the files of this Skep volume in _data.
                    A standby's copy may be outdated or incomplete. To read it, mount a copy:

                        cp --sparse=always data.img /var/tmp/copy.img
                        mount -o loop /var/tmp/copy.img /mnt
                    """.formatted(name, order.getRole() == ReplicaOrder.Role.STANDBY ? "standby" : "owner");
            try {
                AtomicFiles.write(resource.directory().resolve("README"), text.getBytes(StandardCharsets.UTF_8));
            } catch (IOException _) {
                // The disk is full. The replica's next operation tries again.
            }
        }
    }

    @Override
    public void compareNow() {
        resource.comparison().restart(true);
    }

    @Override
    public boolean compare() throws IOException {
        return resource.comparison().step(Instant.now());
    }

    @Override
    public boolean differsOutsideFiles() {
        return resource.comparison().files().isOutsideFiles();
    }

    @Override
    public @Nullable Checked check(boolean repair) throws IOException {
        volumes.replicas().detach(id);
        ReplicaFileSystem.CheckResult result = resource.fileSystem().check(repair);
        if (result == null) {
            return null;
        } else if (!result.sound()) {
            return new Checked(false, "e2fsck has failed; see " + result.log() + " on its node");
        }
        return new Checked(
                true,
                result.changed()
                        ? "e2fsck has corrected the file system; on its node, see " + result.log() + " and "
                                + resource.mountPoint().resolve("lost+found")
                        : "the file system has no errors");
    }

    @Override
    public void connect(Peer peer, boolean discard) throws IOException {
        String label = String.join(" ", peer.nodeId(), peer.localAddress(), peer.address());
        int port = ReplicaPorts.of(order.getPair().getNumber());
        if (order.getPair().getEncrypted()) {
            encryption.protect(pair(peer));
            // A replica may be taken down without an order.
            label += " " + port;
        } else {
            encryption.remove(port);
        }
        resource.connect(peer.localAddress(), peer.address(), order.getPair().getSecret(), discard, label);
    }

    @Override
    public void disconnect() throws IOException {
        resource.disconnect();
    }

    @Override
    public void permit(boolean alone) throws IOException {
        resource.setMayWriteAlone(alone);
    }

    @Override
    public void resume() throws IOException {
        resource.resume();
    }

    @Override
    public void promote(boolean force) throws IOException {
        resource.promote(force);
    }

    @Override
    public void mount() throws IOException {
        if (resource.fileSystem().mount() && !isVolume()) {
            resource.space().limit();
            volumes.replicas().attach(name, order.getLabelsMap(), resource.mountPoint());
        }
    }

    @Override
    public void release() throws IOException {
        volumes.replicas().detach(id);
        List<Thread> kills = containers.all().stream()
                .filter(container -> VolumeUsers.isRunning(container.record())
                        && container.record().getMountsList().stream()
                                .anyMatch(mount -> mount.getSource().startsWith(resource.mountPoint() + "/")))
                .map(container -> Thread.startVirtualThread(() -> kill(container)))
                .collect(Collectors.toCollection(ArrayList::new));
        kills.addAll(volumes.replicas().users().interrupt(resource.mountPoint()));
        // A process cannot die while its write is frozen, and the freeze may begin at any time.
        long deadline = System.nanoTime() + KILL_WAIT.toNanos();
        boolean aborted = false;
        do {
            DrbdStatus status = resource.status();
            if (!aborted && status != null && (status.suspended() || (status.isPrimary() && status.isDiskless()))) {
                resource.abortWrites();
                aborted = true;
            }
        } while (!haveEnded(kills) && System.nanoTime() - deadline < 0);
        resource.demote();
        DrbdStatus status = resource.status();
        if (status != null && status.isDiskless()) {
            resource.down();
        }
    }

    private static boolean haveEnded(List<Thread> threads) throws IOException {
        try {
            for (Thread thread : threads) {
                if (!thread.join(Duration.ofMillis(200))) {
                    return false;
                }
            }
            return true;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("the operation was cancelled");
        }
    }

    private static void kill(Container container) {
        try {
            container.kill("KILL");
        } catch (EngineException | InterruptedException _) {
            // It has stopped by itself, or the unmount reports that it has not.
        }
    }

    @Override
    public void down() throws IOException {
        String[] label = resource.peer().split(" ", -1);
        release();
        resource.down();
        if (label.length == 4) {
            encryption.remove(Integer.parseInt(label[3]));
        }
    }

    @Override
    public void grow(long sizeBytes) throws IOException {
        boolean mounted = isVolume() && resource.fileSystem().isMounted();
        if (sizeBytes > resource.sizeBytes() && !defersGrowth(mounted)) {
            resource.allocate(sizeBytes);
        }
        if (mounted) {
            resource.growFileSystem();
        }
    }

    /** The next sync has to read all that a primary has grown without its standby. */
    private boolean defersGrowth(boolean mounted) throws IOException {
        DrbdStatus status = resource.status();
        return resource.isSparse()
                && status != null
                && status.isPrimary()
                && (!mounted || (!status.isConnected() && freeBytes() > SPARSE_HEADROOM_BYTES / 16));
    }

    private boolean isVolume() {
        return ReplicaData.idOf(volumes.find(name)).equals(id);
    }

    /** Includes the space that is withheld because the host lacks it. A FileStore would read the whole mount table. */
    private long freeBytes() {
        return resource.mountPoint().toFile().getFreeSpace()
                - volumes.replicas().demandBytes(name);
    }

    @Override
    public long neededBytes() throws IOException {
        if (!isVolume() || !resource.fileSystem().isMounted()) {
            return 0;
        }
        long free = freeBytes();
        long total = resource.mountPoint().toFile().getTotalSpace();
        boolean sparse = resource.isSparse();
        // The standby has to have the present size too, and to know of it.
        return free >= (sparse ? SPARSE_HEADROOM_BYTES / 2 : Math.min((long) (total * FREE_MIN), FREE_BYTES_ENOUGH))
                ? resource.sizeBytes()
                : Math.ceilDiv(sizeFor(total - free, sparse), HEADROOM_BYTES_MIN) * HEADROOM_BYTES_MIN
                        + HEADROOM_BYTES_MIN;
    }

    @Override
    public long primaryGeneration() throws IOException {
        Path file = resource.directory().resolve("generation");
        return Files.exists(file) ? KernelFile.numberAt(Files.readString(file), 0) : 0;
    }

    @Override
    public void setPrimaryGeneration(long generation) throws IOException {
        if (primaryGeneration() != generation) {
            AtomicFiles.write(
                    resource.directory().resolve("generation"), (generation + "\n").getBytes(StandardCharsets.UTF_8));
        }
    }
}
