package io.skep.daemon;

import io.skep.common.NodeCondition;
import io.skep.common.NodeConditions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/** Raises a condition while a file system with the daemon's data is full or nearly full. */
final class DiskSpaceMonitor {
    static final Duration PERIOD = Duration.ofSeconds(5);

    private static final long RESERVE_BYTES_MAX = 512L << 20;
    private static final int RESERVE_PERCENT = 3;

    private final List<Path> directories;
    private final NodeConditions conditions;
    private Set<Path> full = Set.of();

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
        for (Path directory : directories) {
            try {
                if (devices.add(Files.getAttribute(directory, "unix:dev")) && isFull(directory)) {
                    found.add(directory);
                }
            } catch (IOException _) {
                // Not created yet.
            }
        }
        full = Set.copyOf(found);
        conditions.replace(
                NodeCondition.Type.DISK_FULL,
                found.stream().map(DiskSpaceMonitor::condition).toList());
    }

    private boolean isFull(Path directory) {
        long reserve = Math.min(RESERVE_BYTES_MAX, directory.toFile().getTotalSpace() * RESERVE_PERCENT / 100);
        // A higher limit for clearing, so that use near the limit does not write to the Raft log at each check.
        return directory.toFile().getUsableSpace() < (full.contains(directory) ? reserve * 3 / 2 : reserve);
    }

    private static NodeCondition condition(Path directory) {
        return new NodeCondition(
                NodeCondition.Type.DISK_FULL,
                directory.toString(),
                "the disk that holds " + directory + " is full or nearly full",
                "free space on this node, for example by removing unused images and build cache\n"
                        + "docker image prune --all\ndocker builder prune");
    }
}
