package io.skep.task;

import io.grpc.Status;
import io.skep.agent.exec.ReplicaDevice;
import io.skep.agent.exec.ReplicaDevice.Disk;
import io.skep.agent.exec.ReplicaDevice.Link;
import io.skep.common.EngineException;
import io.skep.common.ReplicaPorts;
import io.skep.common.Subnet;
import io.skep.engine.container.Container;
import io.skep.engine.container.Containers;
import io.skep.engine.container.VolumeUsers;
import io.skep.engine.replica.DrbdResource;
import io.skep.engine.replica.DrbdStatus;
import io.skep.engine.volume.ReplicaData;
import io.skep.engine.volume.Volumes;
import io.skep.linux.AtomicFiles;
import io.skep.linux.KernelFile;
import io.skep.network.kernel.ReplicaEncryption;
import io.skep.wire.Peer;
import io.skep.wire.ReplicaOrder;
import java.io.File;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** A replica on this host: a DRBD resource, and the engine's volume in its file system. */
final class EngineReplica implements ReplicaDevice {
    /** The volume grows when less than this part of it is free, so that a fast writer does not fill it first. */
    private static final double FREE_MIN = 0.3;

    private static final long FREE_BYTES_ENOUGH = 32L << 30;
    private static final long HEADROOM_BYTES_MIN = 128L << 20;
    private static final Duration KILL_WAIT = Duration.ofSeconds(30);

    private final DrbdResource resource;
    private final String id;
    private final String name;
    private final Volumes volumes;
    private final Containers containers;
    private final ReplicaEncryption encryption;
    private ReplicaOrder order;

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
    static long sizeFor(long dataBytes) {
        return (dataBytes + Math.clamp(dataBytes * 2 / 3, HEADROOM_BYTES_MIN, 2 * FREE_BYTES_ENOUGH)) * 16 / 15;
    }

    @Override
    public Status status() throws IOException {
        DrbdStatus status = resource.status();
        boolean known = ReplicaData.idOf(volumes.find(name)).equals(id);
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
                known,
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
        resource.attach(sizeBytes, create);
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
        if (resource.mount()) {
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
        resource.allocate(sizeBytes);
        if (ReplicaData.idOf(volumes.find(name)).equals(id)) {
            resource.growFileSystem();
        }
    }

    @Override
    public long neededBytes() throws IOException {
        if (!ReplicaData.idOf(volumes.find(name)).equals(id)) {
            return 0;
        }
        // A FileStore would read the whole mount table, each second for each volume.
        File disk = resource.mountPoint().toFile();
        long free = disk.getUsableSpace() - volumes.replicas().demandBytes(name);
        long total = disk.getTotalSpace();
        // The standby has to have the present size too, and to know of it.
        return free >= Math.min((long) (total * FREE_MIN), FREE_BYTES_ENOUGH)
                ? resource.sizeBytes()
                : Math.ceilDiv(sizeFor(total - free), HEADROOM_BYTES_MIN) * HEADROOM_BYTES_MIN + HEADROOM_BYTES_MIN;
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
