package io.skep.daemon;

import io.skep.common.NodeCondition;
import io.skep.common.NodeConditions;
import io.skep.linux.DiskSpace;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/** Raises a condition while a file system with the daemon's data runs low on space, and another once it is full. */
final class DiskSpaceMonitor {
    static final Duration PERIOD = Duration.ofSeconds(5);

    private static final long RESERVE_BYTES_MAX = 512L << 20;
    private static final int RESERVE_PERCENT = 3;

    /** Above the garbage collector's threshold, so that only a disk that it cannot free affects scheduling. */
    private static final int PRESSURE_PERCENT = 90;

    private static final int PRESSURE_CLEARED_PERCENT = 87;
    private static final long PRESSURE_BYTES_MAX = 10L << 30;

    private final List<Path> directories;
    private final NodeConditions conditions;
    private Set<Path> full = Set.of();
    private Set<Path> low = Set.of();

    DiskSpaceMonitor(Path dataRoot, NodeConditions conditions) {
        // Each of these may be a mount point.
        this.directories = Stream.of("", "swarm", "containerd", "engine/volumes")
                .map(dataRoot::resolve)
                .toList();
        this.conditions = conditions;
    }

    void check() {
        Set<Object> devices = new HashSet<>();
        List<Path> found = new ArrayList<>();
        List<Path> foundLow = new ArrayList<>();
        for (Path directory : directories) {
            try {
                if (devices.add(Files.getAttribute(directory, "unix:dev"))) {
                    if (isFull(directory)) {
                        found.add(directory);
                    } else if (isLow(directory)) {
                        foundLow.add(directory);
                    }
                }
            } catch (IOException _) {
                // Not created yet.
            }
        }
        full = Set.copyOf(found);
        conditions.replace(
                NodeCondition.Type.DISK_FULL,
                found.stream().map(DiskSpaceMonitor::condition).toList());
        low = Set.copyOf(foundLow);
        conditions.replace(
                NodeCondition.Type.DISK_PRESSURE,
                foundLow.stream().map(DiskSpaceMonitor::pressure).toList());
    }

    private boolean isLow(Path directory) {
        DiskSpace space = DiskSpace.of(directory);
        return low.contains(directory)
                ? space.isUsedAbove(PRESSURE_CLEARED_PERCENT) && space.availableBytes() < PRESSURE_BYTES_MAX * 3 / 2
                : space.isUsedAbove(PRESSURE_PERCENT) && space.availableBytes() < PRESSURE_BYTES_MAX;
    }

    private static NodeCondition pressure(Path directory) {
        return new NodeCondition(
                NodeCondition.Type.DISK_PRESSURE,
                directory.toString(),
                "the disk that holds " + directory + " is more than " + PRESSURE_PERCENT
                        + "% full, so new tasks prefer other nodes",
                "free space on this node; to see what uses it, run\ndocker system df");
    }

    private boolean isFull(Path directory) {
        long reserve = Math.min(RESERVE_BYTES_MAX, directory.toFile().getTotalSpace() * RESERVE_PERCENT / 100);
        // Hysteresis, so that usage near the limit does not cause a Raft write at each check.
        return directory.toFile().getUsableSpace() < (full.contains(directory) ? reserve * 3 / 2 : reserve);
    }

    private static NodeCondition condition(Path directory) {
        return new NodeCondition(
                NodeCondition.Type.DISK_FULL,
                directory.toString(),
                "the disk that holds " + directory + " is full or nearly full",
                "free space on this node; if containerd is not running, delete other files first, such as old logs"
                        + " (journalctl --vacuum-size=50M), because this command needs it\n"
                        + "skep node prune");
    }
}
