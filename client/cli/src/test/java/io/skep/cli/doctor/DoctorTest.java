package io.skep.cli.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.cli.Main;
import io.skep.cli.command.CommandContext;
import io.skep.config.DaemonArguments;
import io.skep.config.HostEnvironment;
import io.skep.config.LoadedConfiguration;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DoctorTest {
    private static final String SOCKETS = "  sl  local_address rem_address   st\n";

    @TempDir
    private Path root;

    @Test
    void acceptsLoadableModulesAndReportsMissingOnes() throws IOException {
        write("proc/sys/kernel/osrelease", "6.12.0-rpi\n");
        write("lib/modules/6.12.0-rpi/modules.dep", """
                kernel/fs/overlayfs/overlay.ko.xz:
                kernel/net/bridge/bridge.ko.xz: kernel/net/802/stp.ko.xz
                kernel/drivers/net/veth.ko.xz:
                kernel/net/netfilter/nf_tables.ko.xz:
                kernel/net/netfilter/nf_conntrack_netlink.ko.xz:
                kernel/net/netfilter/nft_chain_nat.ko.xz:
                kernel/net/netfilter/nft_ct.ko.xz:
                kernel/net/netfilter/nft_fib_inet.ko.xz:
                kernel/net/netfilter/nft_masq.ko.xz:
                kernel/net/netfilter/nft_nat.ko.xz:
                kernel/net/netfilter/nft_reject_inet.ko.xz:
                """);
        assertThat(doctor().kernel()).singleElement().satisfies(finding -> {
            assertThat(finding.severity()).isEqualTo(Severity.CRITICAL);
            assertThat(finding.message()).isEqualTo("6.12.0-rpi is missing vxlan, nft_numgen");
        });
        write(
                "lib/modules/6.12.0-rpi/modules.builtin",
                "kernel/drivers/net/vxlan/vxlan.ko\nkernel/net/netfilter/nft_numgen.ko\n");
        assertThat(doctor().kernel()).extracting(Finding::severity).containsExactly(Severity.NOTICE, Severity.WARNING);
        write("boot/config-6.12.0-rpi", "CONFIG_INET_ESP=y\n");
        assertThat(doctor().kernel()).extracting(Finding::severity).containsExactly(Severity.NOTICE, Severity.NOTICE);
    }

    @Test
    void aSystemContainerGetsItsModulesFromItsHost() throws IOException {
        write("proc/sys/kernel/osrelease", "6.8.12-4-pve\n");
        write("proc/self/uid_map", "         0          0 4294967295\n");
        write("sys/module/overlay/refcnt", "0\n");
        GuestFindings guest = new GuestFindings(root);
        assertThat(guest.container()).isEmpty();
        write("run/systemd/container", "lxc\n");
        assertThat(guest.container()).map(Finding::severity).contains(Severity.NOTICE);
        assertThat(doctor().kernel())
                .singleElement()
                .extracting(DoctorFindings::line)
                .asString()
                .contains("WARN", "host has not loaded bridge, veth");
        write("proc/self/uid_map", "         0     100000      65536\n");
        assertThat(guest.container())
                .get()
                .extracting(DoctorFindings::line)
                .asString()
                .contains("WARN", "unprivileged");
    }

    @Test
    void warnsOnlyAboutAVirtualCpuWithoutAes() throws IOException {
        GuestFindings guest = new GuestFindings(root);
        for (String flags : List.of("fpu sse2", "fpu hypervisor aes")) {
            write("proc/cpuinfo", "processor\t: 0\nflags\t\t: " + flags + "\n");
            assertThat(guest.processor()).isEmpty();
        }
        write("proc/cpuinfo", "processor\t: 0\nflags\t\t: fpu hypervisor lahf_lm\n");
        assertThat(guest.processor()).map(Finding::severity).contains(Severity.WARNING);
    }

    @Test
    void aDataRootOnAnOldZfsFails() throws IOException {
        GuestFindings guest = new GuestFindings(root);
        write("sys/module/zfs/version", "2.1.11-1+deb12u1\n");
        assertThat(guest.zfs("ext4")).isEmpty();
        assertThat(guest.zfs("zfs")).map(Finding::severity).contains(Severity.CRITICAL);
        for (String version : List.of("2.2.6-pve1", "2.10.0-1")) {
            write("sys/module/zfs/version", version + "\n");
            assertThat(guest.zfs("zfs")).isEmpty();
        }
    }

    @Test
    void aKernelWithoutOpenat2Fails() throws IOException {
        write("proc/sys/kernel/osrelease", "5.4.0-216-generic\n");
        assertThat(doctor().kernel())
                .singleElement()
                .extracting(DoctorFindings::line)
                .asString()
                .startsWith("FAIL")
                .contains("5.4.0-216-generic lacks openat2", "Linux 5.6 or newer");
        write("proc/sys/kernel/osrelease", "5.10.0-35-arm64\n");
        assertThat(doctor().kernel()).extracting(Finding::severity).doesNotContain(Severity.CRITICAL);
    }

    @Test
    void aSystemContainerdIsReportedOnlyWhileNothingUsesIt() throws IOException {
        Path tasks = Files.createDirectories(root.resolve("run/containerd/io.containerd.runtime.v2.task/default"));
        assertThat(doctor().idleContainerd()).isEmpty();
        write("run/containerd/containerd.sock", "");
        assertThat(doctor().idleContainerd())
                .singleElement()
                .extracting(DoctorFindings::line)
                .asString()
                .endsWith("systemctl disable --now containerd");
        assertThat(doctor("dockerd").idleContainerd()).isEmpty();
        Files.createDirectory(tasks.resolve("web"));
        assertThat(doctor().idleContainerd()).isEmpty();
    }

    @Test
    void suggestsSavingsOnLowMemoryHost() throws IOException {
        assertThat(doctor().lowMemory(1850L << 20)).isEmpty();
        assertThat(doctor().lowMemory(906L << 20)).singleElement().satisfies(finding -> {
            assertThat(finding.message()).contains("256 MiB on a worker", "512 MiB on a manager", "906 MiB");
            assertThat(DoctorFindings.fix(finding)).contains("\"engine\": \"none\"");
        });
    }

    @Test
    void replacedKernelRequiresReboot() throws IOException {
        write("proc/sys/kernel/osrelease", "6.12.0\n");
        Files.createDirectories(root.resolve("lib/modules/6.12.1"));
        assertThat(doctor().kernel())
                .singleElement()
                .extracting(DoctorFindings::fix)
                .isEqualTo("reboot the host");
    }

    @Test
    void disabledMemoryCgroupNamesCmdlineFile() throws IOException {
        write("sys/fs/cgroup/cgroup.controllers", "cpuset cpu io pids\n");
        write("boot/firmware/cmdline.txt", "console=tty1\n");
        Finding finding = doctor().memory();
        assertThat(finding.severity()).isEqualTo(Severity.WARNING);
        assertThat(DoctorFindings.fix(finding))
                .contains("cgroup_enable=memory")
                .contains(root.resolve("boot/firmware/cmdline.txt").toString());
        write("sys/fs/cgroup/cgroup.controllers", "cpuset cpu io memory pids\n");
        assertThat(doctor().memory().severity()).isEqualTo(Severity.NOTICE);
    }

    @Test
    void reportsPortsUsedByOtherProcesses() throws IOException {
        assertThat(doctor().ports()).extracting(Finding::severity).containsExactly(Severity.NOTICE);
        write("proc/net/tcp6", SOCKETS + socket("0949", "0A", 77) + socket("1F0A", "01", 78));
        assertThat(doctor().ports()).extracting(Finding::message).containsExactly("tcp/2377 is in use");
        write("proc/812/comm", "dockerd\n");
        Files.createDirectories(root.resolve("proc/812/fd"));
        Files.createSymbolicLink(root.resolve("proc/812/fd/9"), Path.of("socket:[77]"));
        assertThat(doctor().ports())
                .extracting(Finding::message)
                .containsExactly("tcp/2377 is in use by dockerd (pid 812)");
        write("proc/812/cmdline", "java\0-cp\0x.jar\0io.skep.daemon.Main\0");
        assertThat(doctor().ports()).extracting(Finding::severity).containsExactly(Severity.NOTICE);
    }

    @Test
    void smallMtuSuggestsNetworkOption() throws IOException {
        assertThat(doctor().mtu().severity()).isEqualTo(Severity.NOTICE);
        write("proc/net/route", """
                Iface Destination Gateway Flags RefCnt Use Metric Mask
                eth0 0001A8C0 00000000 0001 0 0 0 00FFFFFF
                wlan0 00000000 0101A8C0 0003 0 0 0 00000000
                """);
        write("sys/class/net/wlan0/mtu", "1420\n");
        assertThat(DoctorFindings.fix(doctor().mtu())).endsWith("com.docker.network.driver.mtu=1420");
    }

    @Test
    void missingBinaryNamesItsPackage() throws IOException {
        assertThat(doctor("containerd", "runc").binaries(() -> DoctorFindings.ok("runtime", "tested")))
                .extracting(DoctorFindings::line)
                .containsExactly(
                        "OK    containerd    containerd",
                        "OK    runtime       tested",
                        "FAIL  nftables      nft is not installed: apt install nftables, or set engine to none for a"
                                + " manager that runs no tasks");
    }

    @Test
    void checksCertificateValidity() throws IOException {
        StringWriter out = new StringWriter();
        CommandContext terminal = new CommandContext(
                new PrintWriter(out), new PrintWriter(out), Map.of(), InstantSource.system(), _ -> new char[0]);
        String directory = root.resolve("made").toString();
        assertThat(Main.run(terminal, "certs", "init", "--dir", directory))
                .as(out.toString())
                .isZero();
        assertThat(Main.run(terminal, "certs", "server", "oak", "--address=192.168.1.11", "--dir", directory))
                .as(out.toString())
                .isZero();
        Path made = root.resolve("made/machines/oak");
        Doctor doctor = new Doctor(
                root,
                LoadedConfiguration.load(
                                DaemonArguments.parse(List.of(
                                        "--config-file=" + write("daemon.json", "{}"),
                                        "--tlsverify",
                                        "--tlscacert=" + made.resolve("ca.pem"),
                                        "--tlscert=" + made.resolve("server-cert.pem"),
                                        "--tlskey=" + made.resolve("server-key.pem"))),
                                HostEnvironment.ofThisProcess(false))
                        .configuration(),
                _ -> true);
        Instant now = Instant.now();
        assertThat(doctor.certificates(now)).extracting(Finding::severity).containsExactly(Severity.NOTICE);
        assertThat(doctor.certificates(Instant.EPOCH))
                .extracting(DoctorFindings::fix)
                .containsExactly("set the clock");
        assertThat(doctor.certificates(now.plus(Duration.ofDays(36500))))
                .extracting(Finding::severity)
                .contains(Severity.CRITICAL);
        Files.delete(made.resolve("server-key.pem"));
        assertThat(doctor.certificates(now)).extracting(Finding::severity).containsExactly(Severity.CRITICAL);
    }

    @Test
    void aFullDiskFails() throws IOException {
        assertThat(doctor().disk(1 << 20).severity()).isEqualTo(Severity.CRITICAL);
        assertThat(doctor().disk(1 << 30).severity()).isEqualTo(Severity.WARNING);
        assertThat(doctor().disk(8L << 30).severity()).isEqualTo(Severity.NOTICE);
    }

    private static String socket(String port, String state, int inode) {
        return "   0: 00000000000000000000000000000000:%s 00000000:0000 %s 00000000:00000000 00:00000000 00000000 0 0 %d 1\n"
                .formatted(port, state, inode);
    }

    private Path write(String name, String text) throws IOException {
        Path file = root.resolve(name);
        Files.createDirectories(file.getParent());
        return Files.writeString(file, text);
    }

    private Doctor doctor(String... programs) throws IOException {
        Path file = write("daemon.json", "{}");
        return new Doctor(
                root,
                LoadedConfiguration.load(
                                DaemonArguments.parse(List.of("--config-file=" + file)),
                                HostEnvironment.ofThisProcess(false))
                        .configuration(),
                Set.of(programs)::contains);
    }

    @Test
    void onlyAnInstalledDaemonIsToldToCreateItsAotCache(@TempDir Path home) {
        assertThat(DoctorFindings.line(DoctorCommand.java(home + "/program/7/native")))
                .contains("as root: " + home + "/bin/lib/train");
        for (String other : List.of("", "/usr/lib", home + "/target/dist/7/native")) {
            assertThat(DoctorFindings.line(DoctorCommand.java(other))).doesNotContain("AOT");
        }
    }
}
