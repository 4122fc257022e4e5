package io.skep.task.data.replica;

import com.google.common.base.Suppliers;
import io.skep.engine.file.HostMounts;
import io.skep.engine.replica.DrbdHost;
import io.skep.linux.KernelFile;
import io.skep.wire.NodeDescription;
import io.skep.wire.ReplicationSupport;
import java.io.IOException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Finds out how well this host suits synchronous replication. Thread-safe. */
public final class ReplicationProbe {
    private static final Duration RETRY_PERIOD = Duration.ofMinutes(1);

    private final DrbdHost host;
    private final Path volumesDirectory;
    private final Supplier<Boolean> onSdCard = Suppliers.memoize(this::isOnSdCard)::get;
    private volatile Runnable listener = () -> {};

    /** Null until the first trial has ended; empty if DRBD works. */
    private volatile @Nullable String problem;

    private long retryNanos = System.nanoTime();

    ReplicationProbe(DrbdHost host, Path volumesDirectory) {
        this.host = host;
        this.volumesDirectory = volumesDirectory;
    }

    public void setListener(Runnable changed) {
        listener = changed;
    }

    /** Adds what is known, and starts a trial in the background if one is due. */
    public void addTo(NodeDescription.Builder description, InetAddress advertisedAddress) {
        String found = drbdProblem();
        if (found == null) {
            return;
        }
        ReplicationSupport.Builder support =
                description.getReplicationBuilder().setDrbdProblem(found).setSdCard(onSdCard.get());
        try {
            NetworkInterface link = NetworkInterface.getByInetAddress(advertisedAddress);
            if (link != null) {
                describeLink(Path.of("/sys/class/net", link.getName()), support);
            }
        } catch (IOException _) {
            // The interfaces are changing, and the next description looks again.
        }
    }

    private synchronized @Nullable String drbdProblem() {
        try {
            DrbdHost.requireTools();
        } catch (IOException e) {
            return e.getMessage();
        }
        if (!"".equals(problem) && System.nanoTime() - retryNanos >= 0) {
            retryNanos = System.nanoTime() + RETRY_PERIOD.toNanos();
            Thread.ofVirtual().name("drbd-trial").start(this::runTrial);
        }
        return problem;
    }

    private void runTrial() {
        try {
            host.tryDevice();
            problem = "";
        } catch (IOException e) {
            problem = String.valueOf(e.getMessage());
        }
        listener.run();
    }

    static void describeLink(Path link, ReplicationSupport.Builder support) {
        support.setWireless(Files.exists(link.resolve("phy80211")) || Files.exists(link.resolve("wireless")));
        // Tunnels and other virtual interfaces state an arbitrary speed.
        if (!support.getWireless() && Files.exists(link.resolve("device"))) {
            support.setLinkMegabits((int) KernelFile.read(link + "/speed").number());
        }
    }

    private boolean isOnSdCard() {
        try {
            Path existing = volumesDirectory.toAbsolutePath();
            while (!Files.exists(existing)) {
                existing = Objects.requireNonNull(existing.getParent());
            }
            HostMounts.MountInfo mount = HostMounts.containing(existing.toRealPath());
            Path device = Path.of("/sys/dev/block", mount.device());
            // Btrfs has device numbers of its own.
            return isSdCard(
                    Files.exists(device)
                            ? device
                            : Path.of(
                                    "/sys/class/block",
                                    String.valueOf(
                                            Path.of(mount.source()).toRealPath().getFileName())));
        } catch (IOException _) {
            return false;
        }
    }

    /** Looks through partitions, LUKS and LVM. An eMMC has another type. */
    static boolean isSdCard(Path device) {
        Path disk = Files.exists(device.resolve("partition")) ? device.resolve("..") : device;
        Path lower = disk.resolve("slaves");
        return KernelFile.read(disk + "/device/type").text().strip().equals("SD")
                || Stream.ofNullable(lower.toFile().list())
                        .flatMap(Stream::of)
                        .map(lower::resolve)
                        .anyMatch(ReplicationProbe::isSdCard);
    }
}
