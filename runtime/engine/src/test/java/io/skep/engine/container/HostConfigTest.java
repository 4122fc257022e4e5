package io.skep.engine.container;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.Descriptors.FieldDescriptor;
import io.skep.common.EngineException;
import io.skep.engine.device.CdiEdits;
import io.skep.engine.record.BindOptions;
import io.skep.engine.record.Config;
import io.skep.engine.record.CreateContainer;
import io.skep.engine.record.DeviceMapping;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.LogConfig;
import io.skep.engine.record.Mount;
import io.skep.engine.record.Resources;
import io.skep.engine.record.ThrottleDevice;
import io.skep.engine.record.Ulimit;
import io.skep.engine.runtime.AppArmor;
import io.skep.engine.runtime.CgroupControllers;
import io.skep.engine.runtime.Cpuset;
import io.skep.engine.runtime.HostConfigValidator;
import io.skep.engine.runtime.HostFeatures;
import io.skep.engine.runtime.OciSpecification;
import io.skep.engine.runtime.Runtimes;
import io.skep.engine.runtime.Seccomp;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Each host config option is honoured, or rejected with an error that names it. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(120)
@Tag("privileged")
final class HostConfigTest {
    /** Honoured by the engine itself, as the tests of this module show. */
    private static final Set<String> HONOURED = Set.of(
            "Binds",
            "LogConfig",
            "RestartPolicy",
            "AutoRemove",
            "VolumeDriver",
            "VolumesFrom",
            "ConsoleSize",
            "Annotations",
            "CapAdd",
            "CapDrop",
            "CgroupnsMode",
            "GroupAdd",
            "IpcMode",
            "OomScoreAdj",
            "PidMode",
            "Privileged",
            "ReadonlyRootfs",
            "SecurityOpt",
            "Tmpfs",
            "UTSMode",
            "ShmSize",
            "Sysctls",
            "Runtime",
            "Mounts",
            "MaskedPaths",
            "ReadonlyPaths",
            "Init",
            "CpuShares",
            "Memory",
            "NanoCpus",
            "CgroupParent",
            "BlkioWeight",
            "BlkioWeightDevice",
            "BlkioDeviceReadBps",
            "BlkioDeviceWriteBps",
            "BlkioDeviceReadIOps",
            "BlkioDeviceWriteIOps",
            "CpuPeriod",
            "CpuQuota",
            "CpuRealtimePeriod",
            "CpuRealtimeRuntime",
            "CpusetCpus",
            "CpusetMems",
            "Devices",
            "DeviceCgroupRules",
            "DeviceRequests",
            "MemoryReservation",
            "MemorySwap",
            "MemorySwappiness",
            "OomKillDisable",
            "PidsLimit",
            "Ulimits");

    /** Honoured or rejected by {@code Networking}, which receives the whole configuration. */
    private static final Set<String> OF_NETWORKS = Set.of(
            "NetworkMode", "PortBindings", "Dns", "DnsOptions", "DnsSearch", "ExtraHosts", "Links", "PublishAllPorts");

    /** The client writes this file itself. */
    private static final Set<String> OF_CLIENTS = Set.of("ContainerIDFile");

    /** Rejected on all hosts, or on those with cgroup v2. */
    private static final Map<String, Consumer<HostConfig.Builder>> REFUSED = Map.ofEntries(
            Map.entry("Cgroup", host -> host.setCgroup("container:x")),
            Map.entry("StorageOpt", host -> host.putStorageOpt("size", "1G")),
            Map.entry("UsernsMode", host -> host.setUsernsMode("private")),
            Map.entry("Isolation", host -> host.setIsolation("hyperv")),
            Map.entry("KernelMemoryTCP", host -> resources(host).setKernelMemoryTcp(1 << 30)),
            Map.entry("CpuCount", host -> resources(host).setCpuCount(1)),
            Map.entry("CpuPercent", host -> resources(host).setCpuPercent(1)),
            Map.entry("IOMaximumIOps", host -> resources(host).setIoMaximumIops(1)),
            Map.entry("IOMaximumBandwidth", host -> resources(host).setIoMaximumBandwidth(1)));

    private TestEngine engine;

    private static Resources.Builder resources(HostConfig.Builder host) {
        return host.getResourcesBuilder();
    }

    @BeforeAll
    void startContainerd() throws Exception {
        engine = new TestEngine();
    }

    @AfterAll
    void stopContainerd() throws IOException {
        engine.close();
    }

    @AfterEach
    void removeContainers() throws InterruptedException {
        engine.clear();
    }

    private List<String> run(HostConfig.Builder host, String script) throws Exception {
        return engine.run(TestEngine.createRequest(host.build(), "sh", "-c", script));
    }

    private static HostConfig.Builder host() {
        return HostConfig.newBuilder();
    }

    @Test
    void everyFieldIsHonouredOrRejected() {
        Set<String> known = new HashSet<>(HONOURED);
        known.addAll(OF_NETWORKS);
        known.addAll(OF_CLIENTS);
        known.addAll(REFUSED.keySet());
        known.add("KernelMemory");
        assertThat(engine.instance.containers.unsupportedLimitWarnings(
                        Resources.newBuilder().setKernelMemory(1 << 30).build()))
                .singleElement()
                .asString()
                .endsWith("KernelMemory discarded.");
        Set<String> fields = new HashSet<>();
        for (FieldDescriptor field : HostConfig.getDescriptor().getFields()) {
            fields.add(field.getJsonName());
        }
        fields.remove("resources");
        for (FieldDescriptor field : Resources.getDescriptor().getFields()) {
            fields.add(field.getJsonName());
        }
        assertThat(known).isEqualTo(fields);
        REFUSED.forEach((name, ask) -> {
            HostConfig.Builder host = host();
            ask.accept(host);
            assertThatThrownBy(() -> HostConfigValidator.check(host.build(), true))
                    .as(name)
                    .isInstanceOf(EngineException.class)
                    .hasMessageContaining(name);
        });
        HostConfigValidator.check(HostConfig.getDefaultInstance(), true);
    }

    @Test
    void rejectsInvalidValues() throws Exception {
        for (Map.Entry<String, HostConfig.Builder> each : Map.of(
                        "invalid ipc mode: odd", host().setIpcMode("odd"),
                        "invalid PID mode: container:", host().setPidMode("container:"),
                        "invalid UTS mode: container:x", host().setUtsMode("container:x"),
                        "invalid CapAdd: unknown capability: \"CAP_FLY\"", host().addCapAdd("fly"),
                        "Invalid value 1001, range for oom score adj is [-1000, 1000]", host().setOomScoreAdj(1001),
                        "invalid --security-opt 2: \"colour=red\"", host().addSecurityOpt("colour=red"),
                        "Minimum memory limit allowed is 6MB",
                                host().setResources(Resources.newBuilder().setMemory(1000)),
                        "invalid device cgroup rule format: 'c 1 rw'",
                                host().setResources(Resources.newBuilder().addDeviceCgroupRules("c 1 rw")),
                        "No such container: nobody", host().setPidMode("container:nobody"))
                .entrySet()) {
            assertThatThrownBy(() -> run(each.getValue(), "true")).hasMessage(each.getKey());
        }
        assertThatThrownBy(() -> run(
                        host().setResources(Resources.newBuilder()
                                .addDevices(DeviceMapping.newBuilder().setPathOnHost("/dev/nosuch"))),
                        "true"))
                .hasMessage(
                        "error gathering device information while adding custom device \"/dev/nosuch\": no such file"
                                + " or directory");
        assertThatThrownBy(() -> run(
                        host().setResources(Resources.newBuilder()
                                .addBlkioDeviceReadBps(ThrottleDevice.newBuilder()
                                        .setPath("/dev/null")
                                        .setRate(1000))),
                        "true"))
                .hasMessage("cannot limit I/O of /dev/null: not a block device");
        HostConfig.Builder weighed = host().setResources(Resources.newBuilder().setBlkioWeight(100));
        assertThat(run(weighed, "echo ran")).containsExactly("ran");
        engine.clear();
        assertThat(engine.fixture.directory.resolve("containers")).isEmptyDirectory();
    }

    @Test
    void rejectsUnavailableCpusAndMemoryNodes() {
        assertThatThrownBy(() -> run(host().setResources(Resources.newBuilder().setCpusetCpus("0,8000-8001")), "true"))
                .hasMessageStartingWith("Requested CPUs are not available - requested 0,8000-8001, available: 0");
        assertThatThrownBy(() -> run(host().setResources(Resources.newBuilder().setCpusetMems("99")), "true"))
                .hasMessageStartingWith("Requested memory nodes are not available - requested 99, available: 0");
        Cpuset.check("cpuset cpus", "CPUs", "1,3-4,6", "0-4,6");
        Cpuset.check("cpuset cpus", "CPUs", "5", "");
        assertThatThrownBy(() -> Cpuset.check("cpuset cpus", "CPUs", "3-5", "0-4,6"))
                .hasMessage("Requested CPUs are not available - requested 3-5, available: 0-4,6");
        for (String wrong : List.of("x", "1-0", "1,", "-1", "8192", "12345", "1-2-3")) {
            assertThatThrownBy(() -> Cpuset.check("cpuset cpus", "CPUs", wrong, ""))
                    .hasMessage("Invalid value " + wrong + " for cpuset cpus: invalid format: " + wrong);
        }
    }

    /** Uses a fake cgroup file system. */
    @Test
    void discardsUnsupportedLimitWithWarning(@TempDir Path root) throws Exception {
        Files.createDirectories(root.resolve("cpu"));
        assertThat(CgroupControllers.probe(root))
                .isEqualTo(new CgroupControllers(false, false, false, true, false, false, false, false));
        Files.writeString(root.resolve("cgroup.controllers"), "cpuset cpu io pids\n");
        CgroupControllers pi = CgroupControllers.probe(root);
        assertThat(pi).isEqualTo(new CgroupControllers(false, false, false, true, true, true, true, true));
        assertThat(pi.warnings()).hasSize(2).allMatch(line -> line.startsWith("WARNING: No "));
        Resources asked = Resources.newBuilder()
                .setMemory(64 << 20)
                .setMemorySwap(128 << 20)
                .setMemorySwappiness(10)
                .setOomKillDisable(true)
                .setBlkioWeight(300)
                .setMemoryReservation(32 << 20)
                .setNanoCpus(500_000_000)
                .setCpuShares(5)
                .setCpusetCpus("0")
                .setPidsLimit(7)
                .build();
        List<String> discarded = new ArrayList<>();
        assertThat(pi.supportedLimits(asked, discarded::add))
                .isEqualTo(asked.toBuilder()
                        .clearMemory()
                        .clearMemorySwap()
                        .clearMemoryReservation()
                        .clearMemorySwappiness()
                        .clearOomKillDisable()
                        .build());
        assertThat(discarded).hasSize(4).allMatch(line -> line.endsWith(" discarded."));
        assertThat(new CgroupControllers(false, false, false, false, false, false, false, false)
                        .supportedLimits(asked, discarded::add))
                .isEqualTo(Resources.getDefaultInstance());
        assertThat(discarded).hasSize(13);
        assertThat(new CgroupControllers(true, true, true, true, true, true, true, true)
                        .supportedLimits(asked, discarded::add))
                .isEqualTo(asked);
        assertThat(discarded).hasSize(13);
        assertThat(new CgroupControllers(true, false, true, true, true, true, true, true)
                        .supportedLimits(asked, discarded::add))
                .isEqualTo(asked.toBuilder().setMemorySwap(-1).build());
        assertThat(discarded.getLast()).endsWith("Memory limited without swap.");

        Files.writeString(root.resolve("cgroup.controllers"), "cpuset cpu io memory pids\n");
        Path group = Files.createDirectories(root.resolve("system.slice"));
        Files.createFile(group.resolve("memory.max"));
        Files.createFile(group.resolve("io.max"));
        assertThat(CgroupControllers.probe(root))
                .isEqualTo(new CgroupControllers(true, false, false, true, true, true, true, false));
        Files.createFile(group.resolve("memory.swap.max"));
        Files.createFile(group.resolve("io.weight"));
        assertThat(CgroupControllers.probe(root))
                .isEqualTo(new CgroupControllers(true, true, false, true, true, true, true, true));
    }

    @Test
    void startsWithoutLimitsThatHostNoLongerSupports() throws Exception {
        Resources limits = Resources.newBuilder()
                .setMemory(64 << 20)
                .setPidsLimit(77)
                .setNanoCpus(330_000_000)
                .build();
        String script = "cd /sys/fs/cgroup; cat memory.max memory/memory.limit_in_bytes pids.max pids/pids.max"
                + " cpu/cpu.cfs_quota_us 2>/dev/null; grep -o '^[0-9]*' cpu.max 2>/dev/null; echo started";
        String id = engine.containers()
                .create("", TestEngine.createRequest(host().setResources(limits).build(), "sh", "-c", script), "")
                .id();
        HostFeatures full = engine.host;
        try {
            engine.host = new HostFeatures(
                    full.unifiedCgroups(),
                    full.mixedCgroups(),
                    new CgroupControllers(false, false, false, false, false, false, false, false),
                    full.capabilities());
            assertThat(runAfterRestart(id)).contains("started").doesNotContain("67108864", "77", "33000");
        } finally {
            engine.host = full;
        }
        assertThat(runAfterRestart(id)).contains("67108864", "77", "33000");
    }

    private List<String> runAfterRestart(String id) throws Exception {
        engine.restart();
        Container container = engine.containers().require(id);
        var exit = container.waitFor("next-exit");
        container.start();
        exit.get();
        return TestEngine.log(container);
    }

    /** With the host's Perl, as BusyBox cannot open such sockets. */
    @Test
    void cryptoAndHypervisorSocketsAreDenied() throws Exception {
        Mount root = Mount.newBuilder()
                .setType("bind")
                .setSource("/")
                .setTarget("/host")
                .setReadOnly(true)
                .setBindOptions(BindOptions.newBuilder().setNonRecursive(true))
                .build();
        // AF_INET, AF_ALG, AF_NFC, AF_VSOCK and AF_KCM; 1 is EPERM.
        String script = "echo 'for (2, 38, 39, 40, 41) { print \"$_\\n\" if !socket(S, $_, 5, 0) && $! == 1 }'"
                + " | busybox chroot /host /usr/bin/perl";
        assertThat(run(host().addMounts(root), script)).containsExactly("38", "40");
    }

    @Test
    void fileCapabilitiesSurviveNoNewPrivileges(@TempDir Path directory) throws Exception {
        Path program =
                Files.copy(Path.of("/bin/busybox"), directory.resolve("grep"), StandardCopyOption.COPY_ATTRIBUTES);
        assertThat(new ProcessBuilder("/sbin/setcap", "cap_net_raw+ep", program.toString())
                        .start()
                        .waitFor())
                .isZero();
        HostConfig host = host().addSecurityOpt("no-new-privileges")
                .addBinds(program + ":/capable/grep")
                .build();
        Config.Builder user = Config.newBuilder().setUser("bee");
        assertThat(engine.run(TestEngine.createRequest(
                        host,
                        user.clone()
                                .addAllCmd(List.of("/capable/grep", "CapEff", "/proc/self/status"))
                                .build())))
                .containsExactly("CapEff:\t0000000000002000");
        assertThat(engine.run(TestEngine.createRequest(
                        host,
                        user.addAllCmd(List.of("/bin/grep", "-E", "Cap(Prm|Eff)", "/proc/self/status"))
                                .build())))
                .containsExactly("CapPrm:\t0000000000000000", "CapEff:\t0000000000000000");
    }

    @Test
    void theAppArmorProfilePinsItsAbiWhereTheHostHasIt(@TempDir Path directory) throws Exception {
        assertThat(AppArmor.text("docker-default", directory))
                .doesNotContain("abi ")
                .contains("\ndeny network alg,\n");
        Files.createFile(Files.createDirectory(directory.resolve("abi")).resolve("3.0"));
        assertThat(AppArmor.text("docker-default", directory)).startsWith("abi <abi/3.0>,\n");
    }

    @Test
    void systemCallsAreFiltered() throws Exception {
        String script = "grep Seccomp: /proc/self/status | tr -d '[:space:]'; echo; unshare -U true && echo made";
        assertThat(run(host(), script)).contains("Seccomp:2").doesNotContain("made");
        assertThat(run(host().addSecurityOpt("seccomp=unconfined"), script)).contains("Seccomp:0", "made");
        assertThat(run(host().addCapAdd("SYS_ADMIN"), script)).contains("Seccomp:2", "made");
        assertThat(run(host().setPrivileged(true), script)).contains("Seccomp:0", "made");
        String own = "{\"defaultAction\":\"SCMP_ACT_ALLOW\",\"archMap\":null,\"syscalls\":[{\"names\":[\"mkdir\","
                + "\"mkdirat\"],\"action\":\"SCMP_ACT_ERRNO\",\"errnoRet\":13,\"args\":[],\"includes\":{},\"excludes\":"
                + "{\"caps\":[\"CAP_SYS_BOOT\"]}}]}";
        assertThat(run(host().addSecurityOpt("seccomp=" + own), "mkdir /x 2>&1; unshare -U true && echo made"))
                .satisfies(lines -> assertThat(lines.getFirst()).contains("Permission denied"))
                .contains("made");
        assertThat(run(host().addSecurityOpt("seccomp=" + own).addCapAdd("SYS_BOOT"), "mkdir /x && echo made"))
                .containsExactly("made");
        assertThatThrownBy(() -> run(host().addSecurityOpt("seccomp={\"a\""), "true"))
                .hasMessageStartingWith("Decoding seccomp profile failed");
        assertThat(new Seccomp("aarch64").defaultProfile(Set.of()).toString())
                .contains("SCMP_ARCH_AARCH64", "cacheflush")
                .doesNotContain("arch_prctl", "unshare");
    }

    @Test
    void appliesPrivilegesAndMaskedPaths() throws Exception {
        assertThat(run(
                        host().addSecurityOpt("no-new-privileges")
                                .addGroupAdd("swarm")
                                .addGroupAdd("77"),
                        "grep NoNewPrivs /proc/self/status; id -G"))
                .containsExactly("NoNewPrivs:\t1", "0 77 3456");
        assertThat(run(host().setReadonlyRootfs(true), "touch /x 2>/dev/null || echo refused"))
                .containsExactly("refused");
        assertThat(run(host(), "ls /proc/acpi /sys/firmware | head -3"))
                .allMatch(line -> line.endsWith(":") || line.isEmpty());
        assertThat(run(host().addSecurityOpt("systempaths=unconfined"), "ls /sys/firmware; echo over"))
                .last()
                .isEqualTo("over");
        assertThat(run(
                        host().setOomScoreAdj(321)
                                .putSysctls("kernel.msgmax", "4321")
                                .setShmSize(1 << 20)
                                .setResources(Resources.newBuilder()
                                        .addUlimits(Ulimit.newBuilder()
                                                .setName("nofile")
                                                .setSoft(50)
                                                .setHard(60))),
                        "cat /proc/self/oom_score_adj /proc/sys/kernel/msgmax; ulimit -Sn; ulimit -Hn; grep -c"
                                + " shm.*size=1024k /proc/mounts"))
                .containsExactly("321", "4321", "50", "60", "1");
    }

    /** Uses fake AppArmor kernel files. */
    @Test
    void loadsOrRejectsAppArmorProfile(@TempDir Path directory) throws Exception {
        Path enabled = directory.resolve("enabled");
        Path profiles = Files.writeString(directory.resolve("profiles"), "mine (enforce)\n");
        Path parser = Files.writeString(directory.resolve("parser"), "#!/bin/sh\ncat >" + directory + "/loaded\n");
        assertThat(parser.toFile().setExecutable(true)).isTrue();
        AppArmor armor = new AppArmor(enabled, profiles, parser);
        assertThat(armor.profile("", false)).isEmpty();
        assertThat(armor.profile("unconfined", false)).isEmpty();
        assertThatThrownBy(() -> armor.profile("mine", false))
                .hasMessage("cannot use AppArmor profile \"mine\": AppArmor is not enabled on this host");

        Files.writeString(enabled, "Y\n");
        assertThat(armor.profile("", false)).isEqualTo("docker-default");
        assertThat(armor.profile("", true)).isEqualTo("unconfined");
        assertThat(armor.profile("mine", true)).isEqualTo("mine");
        armor.require("unconfined");
        armor.require("mine");
        assertThat(directory.resolve("loaded")).doesNotExist();
        armor.require("docker-default");
        assertThat(directory.resolve("loaded"))
                .content()
                .contains("\nprofile docker-default flags=", "\ndeny mount,\n");
        assertThatThrownBy(() -> armor.require("theirs"))
                .hasMessage(
                        "AppArmor profile \"theirs\" is not loaded on this host: load it with" + " apparmor_parser");

        assertThat(armor.withoutNewPrivileges("docker-default", "crun")).isEqualTo("docker-default");
        Files.writeString(profiles, "crun (unconfined)\ndocker-default (enforce)\n");
        assertThat(armor.withoutNewPrivileges("docker-default", "runc")).isEqualTo("docker-default");
        assertThat(armor.withoutNewPrivileges("mine", "crun")).isEqualTo("mine");
        armor.require(armor.withoutNewPrivileges("docker-default", "crun"));
        assertThat(directory.resolve("loaded"))
                .content()
                .contains("\nprofile skep-default flags=", "signal (send,receive) peer=\"crun//&skep-default\",");
    }

    /** Checks the OCI spec, since few hosts have both cgroup versions. */
    @Test
    void hidesHostCgroupsWhereSupported() {
        for (boolean unified : List.of(true, false)) {
            OciSpecification.RuntimeEnvironment around = new OciSpecification.RuntimeEnvironment(
                    "x", 0, 0, List.of(), "", "/skep/x", unified, List.of(), 0, Map.of(), List.of(), CdiEdits.NONE, "");
            for (boolean privileged : List.of(true, false)) {
                HostConfig asked = host().setPrivileged(privileged).build();
                assertThat(OciSpecification.of(Config.getDefaultInstance(), asked, around)
                                .getValue()
                                .toStringUtf8()
                                .contains("{\"type\":\"cgroup\"}"))
                        .isEqualTo(unified);
            }
        }
    }

    @Test
    void providesStandardEnvironment() throws Exception {
        CreateContainer.Builder asked = TestEngine.createRequest(
                host().addCapDrop("ALL").build(),
                "sh",
                "-c",
                "cat /proc/sys/kernel/domainname /proc/sys/net/ipv4/ip_unprivileged_port_start"
                        + " /proc/sys/net/ipv4/ping_group_range | tr '\\t' ' '; ls -A / | grep docker; readlink /etc/mtab")
                .toBuilder();
        asked.getConfigBuilder().setDomainname("hive.test");
        assertThat(engine.run(asked.build()))
                .containsExactly("hive.test", "0", "0 2147483647", ".dockerenv", "/proc/mounts");
        assertThat(run(
                        host().putSysctls("net.ipv4.ip_unprivileged_port_start", "99"),
                        "cat /proc/sys/net/ipv4/ip_unprivileged_port_start"))
                .containsExactly("99");
    }

    @Test
    void initReapsOrphans() throws Exception {
        assertThat(run(host().setInit(true), "cat /proc/1/comm; exit 3")).containsExactly("docker-init");
    }

    @Test
    void joinsHostOrContainerNamespaces() throws Exception {
        Container first = engine.startSleeper(host().setIpcMode("shareable").build());
        String joined = "container:" + first.record().getName();
        assertThat(run(host().setPidMode(joined), "cat /proc/1/cmdline | tr '\\0' ' '"))
                .containsExactly("sleep 100000");
        assertThat(run(host().setIpcMode(joined), "touch /dev/shm/there")).isEmpty();
        assertThat(run(host().setIpcMode(joined), "ls /dev/shm")).containsExactly("there");
        assertThat(run(host(), "ls /dev/shm")).isEmpty();
        assertThat(run(host().setUtsMode("host"), "cat /proc/sys/kernel/hostname"))
                .containsExactly(
                        Files.readAllLines(Path.of("/proc/sys/kernel/hostname")).getFirst());
        assertThat(run(
                        host().setPidMode("host"),
                        "cat /proc/" + ProcessHandle.current().pid() + "/comm"))
                .containsExactly(Files.readString(Path.of("/proc/self/comm")).strip());
        Container closed = engine.startSleeper(HostConfig.getDefaultInstance());
        assertThatThrownBy(() -> run(host().setIpcMode("container:" + closed.id()), "true"))
                .hasMessageContaining("not shareable");
        first.kill("KILL");
        first.waitFor("not-running").get();
        assertThatThrownBy(() -> run(host().setPidMode(joined), "true"))
                .hasMessageStartingWith("cannot join pid namespace of a non running container: ");
    }

    @Test
    void exposesDevices() throws Exception {
        String script = "ls -l /dev/kept 2>/dev/null | head -c 1; (: </dev/kept) 2>/dev/null && echo read";
        assertThat(run(host(), script)).isEmpty();
        assertThat(run(
                        host().setResources(Resources.newBuilder()
                                .addDevices(DeviceMapping.newBuilder()
                                        .setPathOnHost("/dev/fuse")
                                        .setPathInContainer("/dev/kept")
                                        .setCgroupPermissions("rwm"))),
                        script))
                .containsExactly("cread");
        assertThat(run(host().setPrivileged(true), "ls /dev/fuse")).containsExactly("/dev/fuse");
    }

    @Test
    void runsWithTheRequestedRuntime() throws Exception {
        assertThat(run(host().setRuntime("runc"), "echo ran")).containsExactly("ran");
        assertThat(run(host().setRuntime("crun"), "echo ran")).containsExactly("ran");
    }

    @Test
    void detectsCrunAndDefaultsToItWithoutRunc() {
        Map<String, String> configured = Map.of("runc", "runc");
        Runtimes both = Runtimes.of(configured, "", program -> true);
        assertThat(both.paths()).containsOnlyKeys("runc", "crun");
        assertThat(both.defaultName()).isEqualTo("runc");
        assertThat(Runtimes.of(configured, "", "crun"::equals).defaultName()).isEqualTo("crun");
        assertThat(Runtimes.of(configured, "crun", program -> true).defaultName())
                .isEqualTo("crun");
        assertThat(Runtimes.of(configured, "", program -> false).defaultName()).isEqualTo("runc");
        assertThatThrownBy(() -> Runtimes.of(configured, "crun", "runc"::equals))
                .hasMessageContaining("invalid default runtime \"crun\": expected one of [runc]");
    }

    @Test
    void enforcesLimits() throws Exception {
        Container container = engine.startSleeper(host().setResources(Resources.newBuilder()
                        .setMemory(64 << 20)
                        .setPidsLimit(17)
                        .setCpusetCpus("0")
                        .setNanoCpus(500_000_000)
                        .setCpuShares(512))
                .build());
        long pid = container.record().getState().getPid();
        List<String> groups = Files.readAllLines(Path.of("/proc/" + pid + "/cgroup"));
        assertThat(groups).anyMatch(line -> line.endsWith("/skep-test/" + container.id()));
        assertThat(run(
                        host().setResources(Resources.newBuilder().setCpusetCpus("1")),
                        "grep Cpus_allowed_list /proc/self/status"))
                .containsExactly("Cpus_allowed_list:\t1");
        Container greedy = engine.containers()
                .create(
                        "",
                        TestEngine.createRequest(
                                host().setResources(Resources.newBuilder()
                                                .setMemory(16 << 20)
                                                .setMemorySwap(16 << 20))
                                        .build(),
                                "dd",
                                "if=/dev/zero",
                                "of=/dev/null",
                                "bs=64M"),
                        "");
        greedy.start();
        assertThat(greedy.waitFor("not-running").get()).isEqualTo(137);
        assertThat(greedy.record().getState().getOomKilled()).isTrue();
        assertThat(engine.awaitEvent(event -> event.id().equals(greedy.id())
                                && List.of("oom", "die").contains(event.action()))
                        .action())
                .isEqualTo("oom");
        // A fork bomb ends at the limit, and the engine can still stop the container.
        Container bomb = engine.containers()
                .create(
                        "",
                        TestEngine.createRequest(
                                host().setResources(Resources.newBuilder().setPidsLimit(20))
                                        .build(),
                                "sh",
                                "-c",
                                // The first process forks only once: a shell exits with 2 if its own fork fails.
                                "b() { b | b & }; b 2>/dev/null & echo lit; exec sleep 100000"),
                        "");
        bomb.start();
        TestEngine.awaitLine(bomb, "lit");
        bomb.stop("KILL", Duration.ZERO);
        assertThat(bomb.record().getState().getExitCode()).isEqualTo(137);
    }

    @Test
    void localLogDriverRotatesByDefault() throws Exception {
        HostConfig.Builder local = host().setLogConfig(LogConfig.newBuilder().setType("local"));
        assertThat(run(local, "echo kept")).containsExactly("kept");
        assertThatThrownBy(() -> run(
                        host().setLogConfig(
                                        LogConfig.newBuilder().setType("local").putConfig("tag", "x")),
                        "true"))
                .hasMessage("unknown log opt 'tag' for local log driver");
        Container container = engine.containers()
                .create(
                        "",
                        TestEngine.createRequest(
                                host().setLogConfig(LogConfig.newBuilder()
                                                .setType("local")
                                                .putConfig("max-size", "1m")
                                                .putConfig("max-file", "3"))
                                        .build(),
                                "sh",
                                "-c",
                                "yes 0123456789012345678901234567890123456789 | head -c 19680000; echo last"),
                        "");
        container.start();
        container.waitFor("not-running").get();
        assertThat(TestEngine.log(container)).last().isEqualTo("last");
        try (var files =
                Files.list(engine.fixture.directory.resolve("containers").resolve(container.id()))) {
            assertThat(files.filter(file -> file.toString().contains("-json.log"))
                            .toList())
                    .hasSize(3)
                    .allSatisfy(file -> assertThat(Files.size(file)).isLessThan(1_200_000));
        }
    }
}
