package io.skep.engine.runtime;

import io.skep.engine.record.Resources;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * The cgroup controllers of this host, which determine the supported resource limits. Not every host has all of them.
 *
 * <p>As with Docker, an unsupported limit is discarded with a warning, so that the same service runs on all nodes.
 *
 * @param swap whether swap is accounted to containers
 * @param memoryTuning whether swappiness and disabling the OOM killer are supported (cgroup v1 only)
 * @param ioLimits whether block I/O rate limits are supported
 * @param ioWeights whether block I/O weights are supported
 */
public record CgroupControllers(
        boolean memory,
        boolean swap,
        boolean memoryTuning,
        boolean cpu,
        boolean cpuset,
        boolean pids,
        boolean ioLimits,
        boolean ioWeights) {
    private static final Path ROOT = Path.of("/sys/fs/cgroup");

    static CgroupControllers ofHost() {
        return probe(ROOT);
    }

    /**
     * Detects the available controllers.
     *
     * @param root the cgroup v2 mount, or the parent of the cgroup v1 hierarchies
     */
    public static CgroupControllers probe(Path root) {
        try {
            Set<String> available = Set.of(
                    Files.readString(root.resolve("cgroup.controllers")).strip().split(" ", -1));
            return new CgroupControllers(
                    available.contains("memory"),
                    available.contains("memory") && groupsHave(root, "memory.max", "memory.swap.max"),
                    false,
                    available.contains("cpu"),
                    available.contains("cpuset"),
                    available.contains("pids"),
                    available.contains("io"),
                    available.contains("io") && groupsHave(root, "io.max", "io.weight", "io.bfq.weight"));
        } catch (IOException e) {
            Predicate<String> available = name -> Files.exists(root.resolve(name));
            return new CgroupControllers(
                    available.test("memory"),
                    available.test("memory/memory.memsw.limit_in_bytes"),
                    available.test("memory/memory.swappiness"),
                    available.test("cpu"),
                    available.test("cpuset"),
                    available.test("pids"),
                    available.test("blkio/blkio.throttle.read_bps_device"),
                    available.test("blkio/blkio.weight") || available.test("blkio/blkio.bfq.weight"));
        }
    }

    /** Checks the first child cgroup that has the controller enabled, because the root cgroup lacks these files. */
    private static boolean groupsHave(Path root, String mark, String... wanted) throws IOException {
        try (DirectoryStream<Path> groups = Files.newDirectoryStream(root, each -> Files.exists(each.resolve(mark)))) {
            for (Path group : groups) {
                return Arrays.stream(wanted).anyMatch(name -> Files.exists(group.resolve(name)));
            }
        }
        return true;
    }

    /** Returns warnings about the limits that this host does not support. */
    public List<String> warnings() {
        List<String> warnings = new ArrayList<>();
        if (!memory) {
            warnings.add("WARNING: No memory limit support (on a Raspberry Pi, add cgroup_enable=memory to the"
                    + " kernel command line)");
        }
        if (!swap) {
            warnings.add("WARNING: No swap limit support");
        }
        if (!cpu) {
            warnings.add("WARNING: No cpu cfs quota support");
            warnings.add("WARNING: No cpu cfs period support");
            warnings.add("WARNING: No cpu shares support");
        }
        if (!cpuset) {
            warnings.add("WARNING: No cpuset support");
        }
        return warnings;
    }

    /**
     * Returns the limits without the unsupported ones.
     *
     * @param discarded receives a warning for each discarded limit
     */
    public Resources supportedLimits(Resources requested, Consumer<String> discarded) {
        Resources.Builder possible = requested.toBuilder();
        if (!memory
                && (requested.getMemory() != 0
                        || requested.getMemorySwap() != 0
                        || requested.getKernelMemoryTcp() != 0)) {
            possible.clearMemory().clearMemorySwap().clearKernelMemoryTcp();
            discarded.accept("Your kernel does not support memory limit capabilities or the cgroup is not mounted."
                    + " Limitation discarded.");
        }
        if (!memory && requested.getMemoryReservation() != 0) {
            possible.clearMemoryReservation();
            discarded.accept("Your kernel does not support memory soft limit capabilities or the cgroup is not mounted."
                    + " Limitation discarded.");
        }
        if (memory && !swap && requested.getMemory() > 0) {
            possible.setMemorySwap(-1);
            discarded.accept("Your kernel does not support swap limit capabilities or the cgroup is not mounted."
                    + " Memory limited without swap.");
        }
        if (requested.getKernelMemory() > 0) {
            possible.clearKernelMemory();
            discarded.accept("Kernel memory is accounted as part of Memory. KernelMemory discarded.");
        }
        if (!memoryTuning && requested.hasMemorySwappiness() && requested.getMemorySwappiness() >= 0) {
            possible.clearMemorySwappiness();
            discarded.accept("Your kernel does not support memory swappiness capabilities or the cgroup is not mounted."
                    + " Memory swappiness discarded.");
        }
        if (!memoryTuning && requested.getOomKillDisable()) {
            possible.clearOomKillDisable();
            discarded.accept("Your kernel does not support OomKillDisable. OomKillDisable discarded.");
        }
        if (!ioWeights && requested.getBlkioWeight() > 0) {
            possible.clearBlkioWeight();
            discarded.accept("Your kernel does not support Block I/O weight or the cgroup is not mounted."
                    + " Weight discarded.");
        }
        if (!ioWeights && requested.getBlkioWeightDeviceCount() > 0) {
            possible.clearBlkioWeightDevice();
            discarded.accept("Your kernel does not support Block I/O weight_device or the cgroup is not mounted."
                    + " Weight-device discarded.");
        }
        int throttles = requested.getBlkioDeviceReadBpsCount()
                + requested.getBlkioDeviceWriteBpsCount()
                + requested.getBlkioDeviceReadIopsCount()
                + requested.getBlkioDeviceWriteIopsCount();
        if (!ioLimits && throttles > 0) {
            possible.clearBlkioDeviceReadBps()
                    .clearBlkioDeviceWriteBps()
                    .clearBlkioDeviceReadIops()
                    .clearBlkioDeviceWriteIops();
            discarded.accept("Your kernel does not support Block I/O limits or the cgroup is not mounted."
                    + " Block I/O limits discarded.");
        }
        if (!cpu && (requested.getNanoCpus() != 0 || requested.getCpuPeriod() != 0 || requested.getCpuQuota() != 0)) {
            possible.clearNanoCpus().clearCpuPeriod().clearCpuQuota();
            discarded.accept("Your kernel does not support CPU CFS scheduler. CPU period/quota discarded.");
        }
        if (!cpu && requested.getCpuShares() != 0) {
            possible.clearCpuShares();
            discarded.accept("Your kernel does not support CPU shares or the cgroup is not mounted. Shares discarded.");
        }
        if (!cpuset && !(requested.getCpusetCpus() + requested.getCpusetMems()).isEmpty()) {
            possible.clearCpusetCpus().clearCpusetMems();
            discarded.accept("Your kernel does not support cpuset or the cgroup is not mounted. Cpuset discarded.");
        }
        if (!pids && requested.getPidsLimit() != 0) {
            possible.clearPidsLimit();
            discarded.accept("Your kernel does not support PIDs limit capabilities or the cgroup is not mounted."
                    + " PIDs limit discarded.");
        }
        return possible.build();
    }
}
