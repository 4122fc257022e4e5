package io.skep.engine.runtime;

import com.google.protobuf.Any;
import com.google.protobuf.ByteString;
import io.avaje.json.stream.BytesJsonWriter;
import io.avaje.json.stream.JsonStream;
import io.skep.common.container.Capabilities;
import io.skep.common.container.EnvironmentVariables;
import io.skep.common.container.OciMount;
import io.skep.engine.device.CdiEdits;
import io.skep.engine.file.TreeArchive;
import io.skep.engine.record.Config;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.Resources;
import io.skep.engine.record.ThrottleDevice;
import io.skep.engine.record.Ulimit;
import io.skep.engine.record.WeightDevice;
import io.skep.engine.runtime.Devices.Device;
import io.skep.linux.UserNamespace;
import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/**
 * Generates a container's OCI runtime spec (version 1.0, config.json) from its configuration, with Docker's defaults.
 *
 * <p>The spec is a plain tree of maps and lists, because only the runtime reads it.
 */
public final class OciSpecification {
    /** containerd's type URL for an OCI spec. */
    private static final String SPECIFICATION_TYPE = "types.containerd.io/opencontainers/runtime-spec/1/Spec";

    private static final String PROCESS_TYPE = "types.containerd.io/opencontainers/runtime-spec/1/Process";
    private static final String RESOURCES_TYPE = "types.containerd.io/opencontainers/runtime-spec/1/LinuxResources";

    /** Mount point of the {@code --init} binary in the container. */
    private static final String INIT_PATH = "/sbin/docker-init";

    private static final JsonStream STREAM = JsonStream.builder().build();

    private static final int SHM_BYTES_DEFAULT = 64 << 20;
    private static final String DEFAULT_PATH = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

    /** The IPC modes with a private /dev/shm. */
    private static final Set<String> SHM_MODES = Set.of("", "private");

    private static final List<String> MASKED_PATHS = withThrottleCounters(
            "/proc/acpi",
            "/proc/asound",
            "/proc/interrupts",
            "/proc/kcore",
            "/proc/keys",
            "/proc/latency_stats",
            "/proc/sched_debug",
            "/proc/scsi",
            "/proc/timer_list",
            "/proc/timer_stats",
            "/sys/devices/virtual/powercap",
            "/sys/firmware");

    private static final List<String> READONLY_PATHS =
            List.of("/proc/bus", "/proc/fs", "/proc/irq", "/proc/sys", "/proc/sysrq-trigger");

    private static final boolean IN_USER_NAMESPACE = UserNamespace.isActive(Path.of("/"));

    private OciSpecification() {}

    /** Adds the thermal throttling counters of the CPUs, a side channel between containers. */
    private static List<String> withThrottleCounters(String... paths) {
        List<String> all = new ArrayList<>(List.of(paths));
        Path cpus = Path.of("/sys/devices/system/cpu");
        for (int cpu = 0; Files.exists(cpus.resolve("cpu" + cpu)); cpu++) {
            Path counters = cpus.resolve("cpu" + cpu).resolve("thermal_throttle");
            if (Files.exists(counters)) {
                all.add(counters.toString());
            }
        }
        return List.copyOf(all);
    }

    /**
     * The host-specific inputs of a spec, resolved by the engine.
     *
     * @param id of the container
     * @param uid user id of the init process
     * @param gid group id of the init process
     * @param groups supplementary group ids
     * @param networkNamespace path of the namespace to join, or empty for a new one
     * @param cgroupPath the container's cgroup
     * @param unifiedCgroups whether the host uses cgroup v2 only
     * @param mounts mounts in addition to the defaults, in order
     * @param capabilities bit set of the capabilities that the engine can grant
     * @param joinedNamespaces paths of other containers' namespaces to join, by type
     * @param devices devices in addition to the defaults
     * @param cdi the variables, groups, mounts and hooks of CDI devices
     * @param init path of the init binary, or empty to run the container's command as pid 1
     */
    public record RuntimeEnvironment(
            String id,
            long uid,
            long gid,
            List<Long> groups,
            String networkNamespace,
            String cgroupPath,
            boolean unifiedCgroups,
            List<OciMount> mounts,
            long capabilities,
            Map<String, String> joinedNamespaces,
            List<Device> devices,
            CdiEdits cdi,
            String init) {
        public RuntimeEnvironment {
            joinedNamespaces = Map.copyOf(joinedNamespaces);
            devices = List.copyOf(devices);
            groups = List.copyOf(groups);
            mounts = List.copyOf(mounts);
        }
    }

    /** Returns the full OCI spec, encoded for containerd. */
    public static Any of(Config config, HostConfig host, RuntimeEnvironment runtimeEnvironment) {
        Map<String, Object> root = new LinkedHashMap<>();
        root.put("path", "rootfs");
        root.put("readonly", host.getReadonlyRootfs());

        Map<String, Object> all = new LinkedHashMap<>();
        all.put("ociVersion", "1.0.2");
        all.put("process", process(config, host, runtimeEnvironment, runtimeEnvironment.init()));
        all.put("root", root);
        if (!host.getUtsMode().equals("host")) {
            all.put(
                    "hostname",
                    config.getHostname().isEmpty() ? shortId(runtimeEnvironment.id()) : config.getHostname());
        }
        all.put("mounts", mounts(host, runtimeEnvironment));
        if (!runtimeEnvironment.cdi().hooks().isEmpty()) {
            all.put("hooks", hooks(runtimeEnvironment.cdi().hooks()));
        }
        all.put("annotations", host.getAnnotationsMap());
        all.put("linux", linux(config, host, runtimeEnvironment));
        return any(SPECIFICATION_TYPE, all);
    }

    /** Returns the resources spec for updating a running container. */
    public static Any resources(Resources resources, boolean unifiedCgroups) {
        return any(RESOURCES_TYPE, limits(resources, unifiedCgroups));
    }

    /** Returns the spec of an exec process. */
    public static Any process(
            Config config, HostConfig host, RuntimeEnvironment runtimeEnvironment, boolean privileged) {
        HostConfig requested = privileged ? host.toBuilder().setPrivileged(true).build() : host;
        return any(PROCESS_TYPE, process(config, requested, runtimeEnvironment, ""));
    }

    private static Map<String, List<Object>> hooks(List<CdiEdits.Hook> hooks) {
        Map<String, List<Object>> byStage = new LinkedHashMap<>();
        for (CdiEdits.Hook hook : hooks) {
            Map<String, Object> one = new LinkedHashMap<>();
            one.put("path", hook.path());
            one.put("args", hook.args().isEmpty() ? List.of(hook.path()) : hook.args());
            one.put("env", hook.environment());
            putPositive(one, "timeout", hook.timeoutSeconds());
            byStage.computeIfAbsent(hook.stage(), _ -> new ArrayList<>()).add(one);
        }
        return byStage;
    }

    private static String shortId(String id) {
        return id.substring(0, Math.min(12, id.length()));
    }

    private static Map<String, Object> process(
            Config config, HostConfig host, RuntimeEnvironment runtimeEnvironment, String init) {
        List<String> args = new ArrayList<>();
        if (!init.isEmpty()) {
            args.addAll(List.of(INIT_PATH, "--"));
        }
        args.addAll(config.getEntrypointList());
        args.addAll(config.getCmdList());

        List<String> environment = new ArrayList<>(List.of(
                DEFAULT_PATH,
                "HOSTNAME="
                        + (config.getHostname().isEmpty() ? shortId(runtimeEnvironment.id()) : config.getHostname())));
        if (config.getTty()) {
            environment.add("TERM=xterm");
        }

        Map<String, Object> user = new LinkedHashMap<>();
        user.put("uid", runtimeEnvironment.uid());
        user.put("gid", runtimeEnvironment.gid());
        Set<Long> groups = new LinkedHashSet<>(runtimeEnvironment.groups());
        groups.addAll(runtimeEnvironment.cdi().groups());
        user.put("additionalGids", groups);

        Collection<String> granted = capabilities(host, runtimeEnvironment.capabilities());
        Map<String, Object> capabilities = new LinkedHashMap<>();
        capabilities.put("bounding", granted);
        // For a user other than root, execve keeps only the file's capabilities; with no_new_privs, only those of them
        // that were permitted before.
        capabilities.put("effective", granted);
        capabilities.put("permitted", granted);

        Map<String, Object> process = new LinkedHashMap<>();
        process.put("terminal", config.getTty());
        process.put("user", user);
        process.put("args", args);
        process.put(
                "env",
                EnvironmentVariables.merge(
                        EnvironmentVariables.merge(environment, config.getEnvList()),
                        runtimeEnvironment.cdi().environment()));
        process.put("cwd", config.getWorkingDir().isEmpty() ? "/" : config.getWorkingDir());
        process.put("capabilities", capabilities);
        SecurityOptions security = SecurityOptions.of(host);
        process.put("noNewPrivileges", security.noNewPrivileges());
        putText(process, "apparmorProfile", security.apparmor());
        if (config.getTty() && host.getConsoleSizeCount() == 2) {
            Map<String, Object> size = new LinkedHashMap<>();
            size.put("height", host.getConsoleSize(0));
            size.put("width", host.getConsoleSize(1));
            process.put("consoleSize", size);
        }
        process.put("rlimits", rlimits(host.getResources().getUlimitsList()));
        process.put("oomScoreAdj", host.getOomScoreAdj());
        return process;
    }

    private static List<Map<String, Object>> rlimits(List<Ulimit> limits) {
        List<Map<String, Object>> all = new ArrayList<>();
        for (Ulimit limit : limits) {
            Map<String, Object> one = new LinkedHashMap<>();
            one.put("type", "RLIMIT_" + limit.getName().toUpperCase(Locale.ROOT));
            one.put("hard", unsigned(limit.getHard()));
            one.put("soft", unsigned(limit.getSoft()));
            all.add(one);
        }
        return all;
    }

    /** Unlimited is -1 in the API, and the largest unsigned value in the kernel. */
    private static Object unsigned(long limit) {
        return limit < 0 ? new BigInteger("18446744073709551615") : (Object) limit;
    }

    /** Returns the capabilities that are left after {@code --cap-drop} and {@code --cap-add}, sorted. */
    static Collection<String> capabilities(HostConfig host, long given) {
        List<String> known = new ArrayList<>();
        for (int i = 0; i < Capabilities.KNOWN.size(); i++) {
            if ((given >>> i & 1) != 0) {
                known.add(Capabilities.KNOWN.get(i));
            }
        }
        if (host.getPrivileged()) {
            return new TreeSet<>(known);
        }
        List<String> add =
                host.getCapAddList().stream().map(Capabilities::canonical).toList();
        List<String> drop =
                host.getCapDropList().stream().map(Capabilities::canonical).toList();
        Set<String> granted = new TreeSet<>();
        if (add.contains(Capabilities.ALL)) {
            granted.addAll(known);
        } else if (!drop.contains(Capabilities.ALL)) {
            granted.addAll(Capabilities.DEFAULT);
        }
        drop.forEach(granted::remove);
        granted.addAll(add);
        granted.retainAll(known);
        return granted;
    }

    private static List<Map<String, Object>> mounts(HostConfig host, RuntimeEnvironment runtimeEnvironment) {
        List<OciMount> all = new ArrayList<>();
        String writable = host.getPrivileged() ? "rw" : "ro";
        all.add(new OciMount("/proc", "proc", "proc", List.of("nosuid", "noexec", "nodev")));
        all.add(new OciMount("/dev", "tmpfs", "tmpfs", List.of("nosuid", "strictatime", "mode=755", "size=65536k")));
        all.add(new OciMount(
                "/dev/pts",
                "devpts",
                "devpts",
                List.of("nosuid", "noexec", "newinstance", "ptmxmode=0666", "mode=0620", "gid=5")));
        all.add(new OciMount("/sys", "sysfs", "sysfs", List.of("nosuid", "noexec", "nodev", writable)));
        all.add(new OciMount("/sys/fs/cgroup", "cgroup", "cgroup", List.of(writable, "nosuid", "noexec", "nodev")));
        all.add(new OciMount("/dev/mqueue", "mqueue", "mqueue", List.of("nosuid", "noexec", "nodev")));
        if (host.getIpcMode().equals("host")) {
            all.add(new OciMount("/dev/shm", "bind", "/dev/shm", List.of("rbind", "rprivate")));
        }
        long shmBytes = host.getShmSize() > 0 ? host.getShmSize() : SHM_BYTES_DEFAULT;
        if (SHM_MODES.contains(host.getIpcMode())) {
            all.add(new OciMount(
                    "/dev/shm", "tmpfs", "shm", List.of("nosuid", "noexec", "nodev", "mode=1777", "size=" + shmBytes)));
        }
        if (!runtimeEnvironment.init().isEmpty()) {
            all.add(new OciMount(INIT_PATH, "bind", runtimeEnvironment.init(), List.of("bind", "ro")));
        }
        // A user's mount replaces the default at the same destination.
        for (OciMount mounted : runtimeEnvironment.mounts()) {
            all.removeIf(each -> each.destination().equals(mounted.destination()));
            all.add(mounted);
        }
        if (!runtimeEnvironment.cdi().mounts().isEmpty()) {
            for (OciMount mounted : runtimeEnvironment.cdi().mounts()) {
                all.removeIf(each -> each.destination().equals(mounted.destination()));
                all.add(mounted);
            }
            // A mount must not hide a deeper one.
            all.sort(Comparator.comparingLong(
                    each -> each.destination().chars().filter(c -> c == '/').count()));
        }
        List<Map<String, Object>> list = new ArrayList<>();
        for (OciMount mounted : all) {
            Map<String, Object> one = new LinkedHashMap<>();
            one.put("destination", mounted.destination());
            one.put("type", mounted.type());
            one.put("source", mounted.source());
            one.put("options", mounted.options());
            list.add(one);
        }
        return list;
    }

    private static Map<String, Object> linux(Config config, HostConfig host, RuntimeEnvironment runtimeEnvironment) {
        List<Map<String, Object>> namespaces = new ArrayList<>();
        namespaces.add(namespace("mount", ""));
        if (!host.getNetworkMode().equals("host")) {
            namespaces.add(namespace("network", runtimeEnvironment.networkNamespace()));
        }
        if (!host.getUtsMode().equals("host")) {
            namespaces.add(namespace("uts", ""));
        }
        if (!host.getPidMode().equals("host")) {
            namespaces.add(
                    namespace("pid", runtimeEnvironment.joinedNamespaces().getOrDefault("pid", "")));
        }
        if (!host.getIpcMode().equals("host")) {
            namespaces.add(
                    namespace("ipc", runtimeEnvironment.joinedNamespaces().getOrDefault("ipc", "")));
        }
        // Also for privileged containers: a cgroup manager inside must not see the host's cgroups.
        boolean ownCgroups = host.getCgroupnsMode().isEmpty()
                ? runtimeEnvironment.unifiedCgroups()
                : host.getCgroupnsMode().equals("private");
        if (ownCgroups) {
            namespaces.add(namespace("cgroup", ""));
        }

        Map<String, Object> linux = new LinkedHashMap<>();
        linux.put("namespaces", namespaces);
        linux.put("cgroupsPath", runtimeEnvironment.cgroupPath());
        putText(linux, "rootfsPropagation", propagation(runtimeEnvironment.mounts()));
        linux.put("sysctl", sysctls(config, host));
        linux.put("resources", limits(host.getResources(), runtimeEnvironment, host.getPrivileged()));
        linux.put("devices", nodes(runtimeEnvironment.devices()));
        SecurityOptions security = SecurityOptions.of(host);
        boolean unconfined = security.seccomp().equals(SecurityOptions.UNCONFINED)
                || (security.seccomp().isEmpty() && host.getPrivileged());
        if (!unconfined) {
            Seccomp seccomp = new Seccomp(System.getProperty("os.arch"));
            Collection<String> granted = capabilities(host, runtimeEnvironment.capabilities());
            linux.put(
                    "seccomp",
                    security.seccomp().isEmpty()
                            ? seccomp.defaultProfile(granted)
                            : seccomp.customProfile(security.seccomp(), granted));
        }
        HostConfig complete = withDefaultPaths(host);
        linux.put("maskedPaths", complete.getMaskedPaths().getValuesList());
        linux.put("readonlyPaths", complete.getReadonlyPaths().getValuesList());
        return linux;
    }

    /** In its own network namespace, a container may bind any port and ping without capabilities. */
    private static Map<String, String> sysctls(Config config, HostConfig host) {
        Map<String, String> settings = new LinkedHashMap<>();
        if (!host.getNetworkMode().equals("host")
                && !host.getNetworkMode().startsWith(HostConfigValidator.CONTAINER_MODE_PREFIX)) {
            settings.put("net.ipv4.ip_unprivileged_port_start", "0");
            // The kernel rejects a group that the user namespace does not map.
            if (!IN_USER_NAMESPACE) {
                settings.put("net.ipv4.ping_group_range", "0 2147483647");
            }
        }
        if (!config.getDomainname().isEmpty() && !host.getUtsMode().equals("host")) {
            settings.put("kernel.domainname", config.getDomainname());
        }
        settings.putAll(host.getSysctlsMap());
        return settings;
    }

    /** Mount propagation between host and container requires matching propagation on the container's root. */
    private static String propagation(List<OciMount> mounts) {
        String found = "";
        for (OciMount mounted : mounts) {
            if (mounted.options().contains("shared") || mounted.options().contains("rshared")) {
                return "shared";
            }
            if (mounted.options().contains("slave") || mounted.options().contains("rslave")) {
                found = "rslave";
            }
        }
        return found;
    }

    /** Fills in the default masked and read-only paths of /proc and /sys, unless the user has set them. */
    public static HostConfig withDefaultPaths(HostConfig host) {
        if (host.getPrivileged()) {
            return host;
        }
        boolean open = SecurityOptions.of(host).systemPaths();
        HostConfig.Builder complete = host.toBuilder();
        if (!host.hasMaskedPaths()) {
            complete.getMaskedPathsBuilder().addAllValues(open ? List.of() : MASKED_PATHS);
        }
        if (!host.hasReadonlyPaths()) {
            complete.getReadonlyPathsBuilder().addAllValues(open ? List.of() : READONLY_PATHS);
        }
        return complete.build();
    }

    private static Map<String, Object> namespace(String type, String path) {
        Map<String, Object> namespace = new LinkedHashMap<>();
        namespace.put("type", type);
        if (!path.isEmpty()) {
            namespace.put("path", path);
        }
        return namespace;
    }

    private static Map<String, Object> limits(
            Resources requested, RuntimeEnvironment runtimeEnvironment, boolean privileged) {
        // A new cgroup has no limits.
        Map<String, Object> limits = limits(withoutUnlimited(requested), runtimeEnvironment.unifiedCgroups());
        List<Map<String, Object>> devices = new ArrayList<>(devices(privileged));
        if (!privileged) {
            for (Device each : runtimeEnvironment.devices()) {
                if (!each.access().isEmpty()) {
                    devices.add(device(true, each.block() ? "b" : "c", each.major(), each.minor(), each.access()));
                }
            }
            for (String text : requested.getDeviceCgroupRulesList()) {
                Devices.Rule rule = Devices.Rule.of(text);
                devices.add(device(true, rule.type(), rule.major(), rule.minor(), rule.access()));
            }
        }
        limits.put("devices", devices);
        return limits;
    }

    /** Omits an unlimited CPU quota and number of processes, on which crun 1.8.1 fails with cgroup v1. */
    public static Resources withoutUnlimited(Resources requested) {
        Resources.Builder limited = requested.toBuilder().setCpuQuota(Math.max(0, requested.getCpuQuota()));
        return (requested.getPidsLimit() < 0 ? limited.clearPidsLimit() : limited).build();
    }

    private static Map<String, Object> limits(Resources requested, boolean unifiedCgroups) {
        Map<String, Object> memory = new LinkedHashMap<>();
        putPositive(memory, "limit", requested.getMemory());
        putPositive(memory, "reservation", requested.getMemoryReservation());
        if (requested.getMemorySwap() != 0) {
            memory.put("swap", requested.getMemorySwap());
        } else if (requested.getMemory() > 0) {
            memory.put("swap", 2 * requested.getMemory());
        }
        if (requested.hasMemorySwappiness() && requested.getMemorySwappiness() >= 0 && !unifiedCgroups) {
            memory.put("swappiness", requested.getMemorySwappiness());
        }
        putPositive(memory, "kernelTCP", requested.getKernelMemoryTcp());
        if (requested.getOomKillDisable() && !unifiedCgroups) {
            memory.put("disableOOMKiller", true);
        }

        Map<String, Object> cpu = new LinkedHashMap<>();
        putPositive(cpu, "shares", requested.getCpuShares());
        if (requested.getNanoCpus() > 0) {
            cpu.put("period", 100_000L);
            cpu.put("quota", requested.getNanoCpus() / 10_000);
        } else {
            putPositive(cpu, "period", requested.getCpuPeriod());
            if (requested.getCpuQuota() != 0) {
                // Any negative quota means unlimited.
                cpu.put("quota", Math.max(-1, requested.getCpuQuota()));
            }
            if (requested.getCpuQuota() < 0) {
                // With cgroup v2, crun before 1.22 ignores an unlimited quota that comes without a period.
                cpu.putIfAbsent("period", 100_000L);
            }
        }
        putPositive(cpu, "realtimePeriod", requested.getCpuRealtimePeriod());
        putPositive(cpu, "realtimeRuntime", requested.getCpuRealtimeRuntime());
        putText(cpu, "cpus", requested.getCpusetCpus());
        putText(cpu, "mems", requested.getCpusetMems());

        Map<String, Object> limits = new LinkedHashMap<>();
        limits.put("memory", memory);
        limits.put("cpu", cpu);
        if (requested.hasPidsLimit() && requested.getPidsLimit() != 0) {
            Map<String, Object> pids = new LinkedHashMap<>();
            pids.put("limit", requested.getPidsLimit() < 0 ? -1L : requested.getPidsLimit());
            limits.put("pids", pids);
        }
        Map<String, Object> block = new LinkedHashMap<>();
        putPositive(block, "weight", requested.getBlkioWeight());
        putThrottles(block, "throttleReadBpsDevice", requested.getBlkioDeviceReadBpsList());
        putThrottles(block, "throttleWriteBpsDevice", requested.getBlkioDeviceWriteBpsList());
        putThrottles(block, "throttleReadIOPSDevice", requested.getBlkioDeviceReadIopsList());
        putThrottles(block, "throttleWriteIOPSDevice", requested.getBlkioDeviceWriteIopsList());
        if (requested.getBlkioWeightDeviceCount() > 0) {
            List<Map<String, Object>> weights = new ArrayList<>();
            for (WeightDevice each : requested.getBlkioWeightDeviceList()) {
                Map<String, Object> weight = numbers(each.getPath());
                weight.put("weight", each.getWeight());
                weights.add(weight);
            }
            block.put("weightDevice", weights);
        }
        if (!block.isEmpty()) {
            limits.put("blockIO", block);
        }
        return limits;
    }

    private static void putThrottles(Map<String, Object> block, String name, List<ThrottleDevice> requested) {
        List<Map<String, Object>> throttles = new ArrayList<>();
        for (ThrottleDevice each : requested) {
            Map<String, Object> throttle = numbers(each.getPath());
            throttle.put("rate", each.getRate());
            throttles.add(throttle);
        }
        if (!throttles.isEmpty()) {
            block.put(name, throttles);
        }
    }

    private static Map<String, Object> numbers(String path) {
        TreeArchive.Status status = Devices.numbers(path);
        Map<String, Object> numbers = new LinkedHashMap<>();
        numbers.put("major", status.major());
        numbers.put("minor", status.minor());
        return numbers;
    }

    private static List<Map<String, Object>> nodes(List<Device> devices) {
        List<Map<String, Object>> nodes = new ArrayList<>();
        for (Device device : devices) {
            Map<String, Object> node = new LinkedHashMap<>();
            node.put("path", device.path());
            node.put("type", device.block() ? "b" : "c");
            node.put("major", device.major());
            node.put("minor", device.minor());
            node.put("fileMode", device.mode());
            node.put("uid", device.uid());
            node.put("gid", device.gid());
            nodes.add(node);
        }
        return nodes;
    }

    private static void putPositive(Map<String, Object> object, String name, long value) {
        if (value > 0) {
            object.put(name, value);
        }
    }

    private static void putText(Map<String, Object> object, String name, String value) {
        if (!value.isEmpty()) {
            object.put(name, value);
        }
    }

    /** Returns the default device cgroup rules: any node may be created, but only harmless ones opened. */
    private static List<Map<String, Object>> devices(boolean privileged) {
        if (privileged) {
            return List.of(device(true, "", -1, -1, "rwm"));
        }
        List<Map<String, Object>> rules = new ArrayList<>();
        rules.add(device(false, "", -1, -1, "rwm"));
        rules.add(device(true, "c", -1, -1, "m"));
        rules.add(device(true, "b", -1, -1, "m"));
        rules.add(device(true, "c", 1, 3, "rwm")); // null
        rules.add(device(true, "c", 1, 5, "rwm")); // zero
        rules.add(device(true, "c", 1, 7, "rwm")); // full
        rules.add(device(true, "c", 1, 8, "rwm")); // random
        rules.add(device(true, "c", 1, 9, "rwm")); // urandom
        rules.add(device(true, "c", 5, 0, "rwm")); // tty
        rules.add(device(true, "c", 5, 2, "rwm")); // ptmx
        rules.add(device(true, "c", 136, -1, "rwm")); // pts
        return rules;
    }

    private static Map<String, Object> device(boolean allow, String type, long major, long minor, String access) {
        Map<String, Object> rule = new LinkedHashMap<>();
        rule.put("allow", allow);
        putText(rule, "type", type);
        if (major >= 0) {
            rule.put("major", major);
        }
        if (minor >= 0) {
            rule.put("minor", minor);
        }
        rule.put("access", access);
        return rule;
    }

    private static Any any(String type, Map<String, Object> tree) {
        return Any.newBuilder()
                .setTypeUrl(type)
                .setValue(ByteString.copyFrom(json(tree)))
                .build();
    }

    private static byte[] json(Map<String, Object> tree) {
        BytesJsonWriter writer = STREAM.bufferedWriterAsBytes();
        write(writer, tree);
        return writer.result();
    }

    private static void write(BytesJsonWriter writer, Object value) {
        switch (value) {
            case Map<?, ?> object -> {
                writer.beginObject();
                object.forEach((name, field) -> {
                    writer.name(String.valueOf(name));
                    write(writer, field);
                });
                writer.endObject();
            }
            case Collection<?> list -> {
                writer.beginArray();
                list.forEach(each -> write(writer, each));
                writer.endArray();
            }
            case String text -> writer.value(text);
            case Boolean truth -> writer.value(truth.booleanValue());
            case BigInteger number -> writer.value(number);
            case Number number -> writer.value(number.longValue());
            default -> throw new IllegalStateException("cannot encode as JSON: " + value.getClass());
        }
    }
}
