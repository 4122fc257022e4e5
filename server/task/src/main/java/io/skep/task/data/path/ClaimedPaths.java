package io.skep.task.data.path;

import io.skep.common.volume.MountLabels;
import io.skep.engine.container.VolumeUsers;
import io.skep.engine.file.HostMounts;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.MountPoint;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeOperation;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.function.Supplier;

/** This node's access to the host paths of a move or a safe update. */
public final class ClaimedPaths {
    private final Path engineRoot;
    private final Supplier<List<ContainerRecord>> runningContainers;
    private final HostPathStaging staging;
    private final HostPathCheckpoints checkpoints;
    private final RecordedSwaps swaps;

    public ClaimedPaths(Path engineRoot, Supplier<List<ContainerRecord>> runningContainers) {
        this.engineRoot = engineRoot;
        this.runningContainers = runningContainers;
        this.staging = new HostPathStaging(engineRoot.resolve("host-paths/staging"));
        this.checkpoints = new HostPathCheckpoints(engineRoot.resolve("host-paths/checkpoints"));
        this.swaps = new RecordedSwaps(engineRoot.resolve("host-paths/swaps"));
    }

    public HostPathStaging staging() {
        return staging;
    }

    public RecordedSwaps swaps() {
        return swaps;
    }

    public HostPathCheckpoints checkpoints() {
        return checkpoints;
    }

    /** Returns an operation's claims on volumes. */
    public static List<VolumeClaim> volumes(VolumeOperation operation) {
        return operation.getVolumesList().stream()
                .filter(claim -> claim.getHostPath().isEmpty())
                .toList();
    }

    /** Returns an operation's claims on host paths, each after those of the paths above it. */
    public static List<VolumeClaim> all(VolumeOperation operation) {
        return operation.getVolumesList().stream()
                .filter(claim -> !claim.getHostPath().isEmpty())
                .sorted(Comparator.comparing(VolumeClaim::getHostPath).thenComparing(VolumeClaim::getName))
                .toList();
    }

    /** Returns the claims whose copies contain all host paths of an operation once. The same on every node. */
    public static List<VolumeClaim> outermost(VolumeOperation operation) {
        List<VolumeClaim> found = new ArrayList<>();
        for (VolumeClaim claim : all(operation)) {
            if (found.stream().noneMatch(outer -> contains(outer, claim))) {
                found.add(claim);
            }
        }
        return found;
    }

    /** Returns the volumes and the outermost host paths, by {@link #source}. */
    public static Map<String, VolumeClaim> roots(VolumeOperation operation) {
        Map<String, VolumeClaim> roots = new TreeMap<>();
        volumes(operation).forEach(claim -> roots.put(source(claim), claim));
        outermost(operation).forEach(claim -> roots.put(source(claim), claim));
        return roots;
    }

    /** Returns the host path, or the name of the volume. */
    public static String source(VolumeClaim claim) {
        return claim.getHostPath().isEmpty() ? claim.getName() : claim.getHostPath();
    }

    public static String title(VolumeClaim claim) {
        return claim.getHostPath().isEmpty() ? "volume " + claim.getName() : claim.getHostPath();
    }

    public static boolean contains(VolumeClaim outer, VolumeClaim inner) {
        return Path.of(inner.getHostPath()).startsWith(outer.getHostPath());
    }

    /** Resolves the outermost paths of an operation, after checking that each can be copied and replaced as a whole. */
    public Map<VolumeClaim, BoundPath> resolve(VolumeOperation operation) throws IOException {
        Map<VolumeClaim, BoundPath> found = new LinkedHashMap<>();
        for (VolumeClaim claim : outermost(operation)) {
            BoundPath path = BoundPath.of(claim.getHostPath());
            Path real = path.real();
            requireReplaceable(path);
            for (VolumeClaim other : all(operation)) {
                if (contains(claim, other)
                        != BoundPath.of(other.getHostPath()).real().startsWith(real)) {
                    throw new IOException("a symbolic link hides whether " + other.getHostPath() + " is part of "
                            + claim.getHostPath() + "; mount the real paths");
                }
            }
            found.put(claim, path);
        }
        return found;
    }

    public void requireReplaceable(BoundPath path) throws IOException {
        Path real = path.real();
        Path own = engineRoot.toRealPath();
        if (!MountLabels.isReplaceable(real.toString()) || real.startsWith(own) || own.startsWith(real)) {
            throw new IOException(
                    real + " has files of the system or of Skep; keep the data in a directory of its own");
        } else if (Files.exists(real)
                && !Files.isDirectory(real)
                && (!Files.isRegularFile(real) || HostMounts.isMounted(real))) {
            throw new IOException(
                    real + " is a special or mounted file, which cannot be replaced; mount its directory instead");
        }
        path.requireNoMountsBelow();
    }

    /** Returns the running containers that have a matching mount of a path, or of one below it. */
    public List<ContainerRecord> users(VolumeClaim claim, Predicate<MountPoint> wanted) throws IOException {
        BoundPath path = BoundPath.ofMissing(claim.getHostPath());
        return runningContainers.get().stream()
                .filter(container -> container.getMountsList().stream().anyMatch(wanted.and(path::contains)))
                .toList();
    }

    /** Fails if a container uses a path, because it would keep using the replaced data. */
    public void requireUnused(VolumeClaim claim) throws IOException {
        List<ContainerRecord> users = users(claim, _ -> true);
        if (!users.isEmpty()) {
            throw new IOException("container " + VolumeUsers.name(users.getFirst()) + " uses " + claim.getHostPath()
                    + "; stop it or its service");
        }
    }
}
