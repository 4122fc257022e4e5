package io.skep.engine.runtime;

import io.skep.common.EngineException;
import io.skep.common.container.Capabilities;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.Resources;
import java.util.List;
import java.util.Set;

/**
 * Validates a host config when a container is created. Unsupported and contradictory options are rejected; all others
 * are honoured.
 */
public final class HostConfigValidator {
    private static final long MEMORY_BYTES_MIN = 6L << 20;
    private static final int BLKIO_WEIGHT_MIN = 10;
    private static final int BLKIO_WEIGHT_MAX = 1000;
    private static final int OOM_SCORE_MAX = 1000;

    /** Prefix of a namespace mode that refers to another container. */
    public static final String CONTAINER_MODE_PREFIX = "container:";

    private HostConfigValidator() {}

    public static void check(HostConfig host, boolean unifiedCgroups) {
        mode("ipc", host.getIpcMode(), "private", "host", "shareable", "none");
        mode("PID", host.getPidMode(), "host");
        mode("UTS", host.getUtsMode(), "host");
        mode("cgroup namespace", host.getCgroupnsMode(), "private", "host");
        if (!Set.of("", "host").contains(host.getUsernsMode())) {
            throw EngineException.invalid("invalid user namespace mode: " + host.getUsernsMode()
                    + ": UsernsMode is not supported, containers run in the user namespace of the host");
        }
        rejectIf(!Set.of("", "default").contains(host.getIsolation()), "Isolation", "Windows only");
        rejectIf(!host.getCgroup().isEmpty(), "Cgroup", "use CgroupParent or CgroupnsMode");
        rejectIf(host.getStorageOptCount() > 0, "StorageOpt", "container file systems have no per-container quotas");
        if (Math.abs(host.getOomScoreAdj()) > OOM_SCORE_MAX) {
            throw EngineException.invalid(
                    "Invalid value " + host.getOomScoreAdj() + ", range for oom score adj is [-1000, 1000]");
        }
        capabilities("CapAdd", host.getCapAddList());
        capabilities("CapDrop", host.getCapDropList());
        SecurityOptions.of(host);
        check(host.getResources(), unifiedCgroups);
    }

    private static void mode(String what, String mode, String... known) {
        boolean joins = mode.startsWith(CONTAINER_MODE_PREFIX)
                && mode.length() > CONTAINER_MODE_PREFIX.length()
                && !what.startsWith("cgroup")
                && !what.equals("UTS");
        if (!mode.isEmpty() && !joins && !List.of(known).contains(mode)) {
            throw EngineException.invalid("invalid " + what + " mode: " + mode);
        }
    }

    private static void rejectIf(boolean requested, String field, String why) {
        if (requested) {
            throw EngineException.invalid(field + " is not supported: " + why);
        }
    }

    private static void capabilities(String field, List<String> names) {
        for (String name : names) {
            String whole = Capabilities.canonical(name);
            if (!whole.equals(Capabilities.ALL) && !Capabilities.KNOWN.contains(whole)) {
                throw EngineException.invalid("invalid " + field + ": unknown capability: \"" + whole + "\"");
            }
        }
    }

    /** Validates resource limits on create and on update. */
    public static void check(Resources requested, boolean unifiedCgroups) {
        if (requested.getMemory() != 0 && requested.getMemory() < MEMORY_BYTES_MIN) {
            throw EngineException.invalid("Minimum memory limit allowed is 6MB");
        }
        if (requested.getMemorySwap() > 0 && requested.getMemory() == 0) {
            throw EngineException.invalid(
                    "You should always set the Memory limit when using Memoryswap limit, see usage");
        }
        if (requested.getMemorySwap() > 0 && requested.getMemorySwap() < requested.getMemory()) {
            throw EngineException.invalid("Minimum memoryswap limit should be larger than memory limit, see usage");
        }
        if (requested.getMemory() > 0 && requested.getMemoryReservation() > requested.getMemory()) {
            throw EngineException.invalid(
                    "Minimum memory limit can not be less than memory reservation limit, see usage");
        }
        if (requested.getNanoCpus() > 0 && (requested.getCpuPeriod() > 0 || requested.getCpuQuota() > 0)) {
            throw EngineException.invalid(
                    "Conflicting options: Nano CPUs and CPU Period or CPU Quota cannot both be set");
        }
        if (requested.getNanoCpus() > Runtime.getRuntime().availableProcessors() * 1_000_000_000L
                || requested.getNanoCpus() < 0) {
            throw EngineException.invalid("Range of CPUs is from 0.01 to "
                    + Runtime.getRuntime().availableProcessors() + ".00, as there are only "
                    + Runtime.getRuntime().availableProcessors() + " CPUs available");
        }
        if (requested.getCpuPeriod() != 0
                && (requested.getCpuPeriod() < 1000 || requested.getCpuPeriod() > 1_000_000)) {
            throw EngineException.invalid(
                    "CPU cfs period can not be less than 1ms (i.e. 1000) or larger than 1s (i.e." + " 1000000)");
        }
        if (requested.getCpuQuota() > 0 && requested.getCpuQuota() < 1000) {
            throw EngineException.invalid("CPU cfs quota can not be less than 1ms (i.e. 1000)");
        }
        Cpuset.check(requested);
        if (requested.getBlkioWeight() != 0
                && (requested.getBlkioWeight() < BLKIO_WEIGHT_MIN || requested.getBlkioWeight() > BLKIO_WEIGHT_MAX)) {
            throw EngineException.invalid("Range of blkio weight is from 10 to 1000");
        }
        long swappiness = requested.hasMemorySwappiness() ? requested.getMemorySwappiness() : -1;
        if (swappiness < -1 || swappiness > 100) {
            throw EngineException.invalid("Invalid value: " + swappiness + ", valid memory swappiness range is 0-100");
        }
        rejectIf(
                unifiedCgroups && requested.getKernelMemoryTcp() > 0, "KernelMemoryTCP", "cgroup v2 has no such limit");
        rejectIf(requested.getCpuCount() != 0, "CpuCount", "Windows only, use NanoCpus");
        rejectIf(requested.getCpuPercent() != 0, "CpuPercent", "Windows only, use NanoCpus");
        rejectIf(requested.getIoMaximumIops() != 0, "IOMaximumIOps", "Windows only, use BlkioDeviceReadIOps");
        rejectIf(requested.getIoMaximumBandwidth() != 0, "IOMaximumBandwidth", "Windows only, use BlkioDeviceReadBps");
        requested.getDeviceCgroupRulesList().forEach(Devices.Rule::of);
        requested.getUlimitsList().forEach(limit -> {
            if (limit.getSoft() > limit.getHard() && limit.getHard() >= 0) {
                throw EngineException.invalid("ulimit soft limit must be less than or equal to hard limit: "
                        + limit.getSoft() + " > " + limit.getHard());
            }
        });
    }
}
