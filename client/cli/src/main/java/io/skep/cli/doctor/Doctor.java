package io.skep.cli.doctor;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.finding.FindingCode;
import io.skep.certs.CredentialException;
import io.skep.certs.api.ExpiryWarnings;
import io.skep.certs.tls.TlsMaterial;
import io.skep.cli.doctor.KernelFeatures.Feature;
import io.skep.common.text.ByteSizes;
import io.skep.config.Configuration;
import io.skep.config.Configuration.TlsMode;
import io.skep.config.ListenHost;
import io.skep.linux.KernelVersion;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Checks that a host meets Skep's requirements. Changes nothing; needs no running daemon. */
public final class Doctor {
    private static final List<Feature> REQUIRED = List.of(
            new Feature("overlay", "CONFIG_OVERLAY_FS"),
            new Feature("bridge", "CONFIG_BRIDGE"),
            new Feature("veth", "CONFIG_VETH"),
            new Feature("vxlan", "CONFIG_VXLAN"),
            new Feature("nf_tables", "CONFIG_NF_TABLES"));
    /** The nftables expressions of published ports, virtual IPs and the routing mesh. */
    private static final List<Feature> NFTABLES = List.of(
            new Feature("nf_conntrack_netlink", "CONFIG_NF_CT_NETLINK"),
            new Feature("nft_chain_nat", "CONFIG_NFT_NAT"),
            new Feature("nft_ct", "CONFIG_NFT_CT"),
            new Feature("nft_fib_inet", "CONFIG_NFT_FIB_INET"),
            new Feature("nft_masq", "CONFIG_NFT_MASQ"),
            new Feature("nft_nat", "CONFIG_NFT_NAT"),
            new Feature("nft_numgen", "CONFIG_NFT_NUMGEN"),
            new Feature("nft_reject_inet", "CONFIG_NFT_REJECT_INET"));

    private static final List<Feature> ENCRYPTION = List.of(new Feature("esp4", "CONFIG_INET_ESP"));
    private static final int DEFAULT_MTU = 1500;
    private static final long DISK_REQUIRED_BYTES = 256L << 20;
    private static final long DISK_RECOMMENDED_BYTES = 2L << 30;
    private static final String KERNEL = "kernel";
    private static final long LOW_MEMORY_BYTES = 1L << 30;
    private static final String MEMORY = "memory";
    private static final String CERTIFICATES = "certificates";

    private final Path root;
    private final Configuration configuration;
    private final Predicate<String> isInstalled;

    /**
     * Creates the checks for one host.
     *
     * @param root {@code /}, except in tests
     * @param isInstalled tests whether a binary exists, by name or path
     */
    public Doctor(Path root, Configuration configuration, Predicate<String> isInstalled) {
        this.root = root;
        this.configuration = configuration;
        this.isInstalled = isInstalled;
    }

    /** Checks the kernel features that containers need. */
    public List<Finding> kernel() {
        KernelFeatures kernel = new KernelFeatures(root);
        Optional<String> tooOld = KernelVersion.problem(kernel.release());
        if (tooOld.isPresent()) {
            return List.of(
                    DoctorFindings.fail(FindingCode.HOST_KERNEL_TOO_OLD, KERNEL, tooOld.get(), KernelVersion.UPGRADE));
        }
        List<Feature> required =
                Stream.concat(REQUIRED.stream(), NFTABLES.stream()).toList();
        List<Feature> missing = kernel.missing(required);
        if (!missing.isEmpty() && new GuestFindings(root).isContainer()) {
            // The host's module lists are not visible here, and it may still load them on demand.
            return List.of(DoctorFindings.warn(
                    FindingCode.HOST_KERNEL_MODULES_MISSING,
                    KERNEL,
                    "this container's host has not loaded " + names(missing),
                    "load them there with modprobe, and list them in its /etc/modules"));
        }
        if (!missing.isEmpty() && kernel.isReplaced()) {
            return List.of(DoctorFindings.fail(
                    FindingCode.HOST_KERNEL_REPLACED,
                    KERNEL,
                    "the modules of the running kernel " + kernel.release() + " are no longer installed",
                    "reboot the host"));
        }
        if (!kernel.isKnown()) {
            return List.of(DoctorFindings.warn(
                    FindingCode.HOST_CHECK_SKIPPED,
                    KERNEL,
                    "failed to determine the features of kernel " + kernel.release(),
                    "check that it has " + names(required)));
        }
        if (!missing.isEmpty()) {
            return List.of(DoctorFindings.fail(
                    FindingCode.HOST_KERNEL_MODULES_MISSING,
                    KERNEL,
                    kernel.release() + " is missing " + names(missing),
                    "install the extra modules package (Ubuntu on a Raspberry Pi: linux-modules-extra-raspi),"
                            + " or a kernel that has them"));
        }
        Finding good = DoctorFindings.ok(KERNEL, kernel.release() + " has " + names(REQUIRED) + " and its NAT modules");
        return kernel.missing(ENCRYPTION).isEmpty()
                ? List.of(good, DoctorFindings.ok("encryption", "the kernel supports IPsec ESP"))
                : List.of(
                        good,
                        DoctorFindings.warn(
                                FindingCode.HOST_IPSEC_MISSING,
                                "encryption",
                                "the kernel does not support IPsec ESP,"
                                        + " so tasks on encrypted networks run on other nodes",
                                "install the esp4 and gcm modules to run them here"));
    }

    private static String names(List<Feature> features) {
        return features.stream().map(Feature::module).collect(Collectors.joining(", "));
    }

    /** Suggests memory savings for a host with 1 GiB or less. */
    public List<Finding> lowMemory(long memoryBytes) {
        if (memoryBytes > LOW_MEMORY_BYTES) {
            return List.of();
        }
        List<String> savings = new ArrayList<>();
        if (configuration.engine().enabled()) {
            savings.add("on a manager that runs no tasks, \"engine\": \"none\" saves the " + ByteSizes.format(36 << 20)
                    + " of containerd");
        }
        savings.add("use hosts with more memory as the managers");
        if (isInstalled.test("dockerd")) {
            savings.add("a Docker Engine on the same host uses " + ByteSizes.format(110 << 20) + ":"
                    + " systemctl disable --now docker.socket docker.service");
        }
        return List.of(DoctorFindings.warn(
                FindingCode.HOST_MEMORY_LOW,
                "low memory",
                "Skep needs up to 256 MiB on a worker and 512 MiB on a manager, and this host has "
                        + ByteSizes.format(memoryBytes),
                String.join("; ", savings)));
    }

    /** Checks that the memory cgroup controller is enabled. Raspberry Pi OS disables it by default. */
    public Finding memory() {
        Path groups = root.resolve("sys/fs/cgroup");
        Path second = groups.resolve("cgroup.controllers");
        boolean isSecond = Files.exists(second);
        boolean counted = isSecond
                ? List.of(KernelFeatures.readOrEmpty(second).strip().split(" ")).contains(MEMORY)
                : Files.exists(groups.resolve(MEMORY));
        if (counted) {
            return DoctorFindings.ok(
                    MEMORY, "container memory limits are enforced (cgroup v" + (isSecond ? "2" : "1") + ")");
        }
        if (!isSecond && !Files.exists(groups.resolve("cpu"))) {
            return DoctorFindings.fail(
                    FindingCode.HOST_CGROUPS_MISSING,
                    MEMORY,
                    "no cgroup file system is mounted at " + groups,
                    "run mount -t cgroup2 none /sys/fs/cgroup");
        }
        String place = Stream.of("boot/firmware/cmdline.txt", "boot/cmdline.txt")
                .map(root::resolve)
                .filter(Files::exists)
                .findFirst()
                .map(file -> "to the single line in " + file)
                .orElse("to the kernel command line");
        return DoctorFindings.warn(
                FindingCode.HOST_MEMORY_CGROUP_DISABLED,
                MEMORY,
                "the memory cgroup is disabled, so container memory limits are not enforced",
                "add cgroup_enable=memory cgroup_memory=1 " + place + " and reboot");
    }

    /**
     * Checks the binaries that the engine runs.
     *
     * @param testRuntime called if a runtime is installed
     */
    public List<Finding> binaries(Supplier<Finding> testRuntime) {
        List<Finding> findings = new ArrayList<>();
        Configuration.Engine engine = configuration.engine();
        if (!engine.containerd().isEmpty()) {
            String socket = engine.containerd().replaceFirst("^unix://", "");
            findings.add(
                    Files.exists(Path.of(socket))
                            ? DoctorFindings.ok("containerd", "socket " + socket)
                            : DoctorFindings.fail(
                                    FindingCode.HOST_CONTAINERD_SOCKET_MISSING,
                                    "containerd",
                                    "socket " + socket + " not found",
                                    "start containerd, or remove \"containerd\" from the configuration"));
        } else {
            findings.add(binary("containerd", List.of("containerd"), "containerd"));
        }
        String normal = engine.defaultRuntime();
        Finding installed = binary(
                "runtime",
                normal.isEmpty()
                        ? List.of("crun", "runc")
                        : List.of(engine.runtimes().getOrDefault(normal, normal).split(" ", 2)[0]),
                "crun");
        findings.add(installed.severity() == Severity.NOTICE ? testRuntime.get() : installed);
        findings.add(binary("nftables", List.of("nft"), "nftables"));
        return findings;
    }

    /** Checks for the binary that {@code docker run --init} needs. */
    public static Finding init(String path) {
        return path.isEmpty()
                ? DoctorFindings.warn(
                        FindingCode.HOST_INIT_MISSING,
                        "init",
                        "no init binary is installed, so containers with --init fail",
                        "apt install tini")
                : DoctorFindings.ok("init", path);
    }

    /** Reports the distribution's containerd if it runs beside Skep's own and has no containers. */
    public List<Finding> idleContainerd() {
        Path state = root.resolve("run/containerd");
        if (!configuration.engine().containerd().isEmpty()
                || !Files.exists(state.resolve("containerd.sock"))
                || isInstalled.test("dockerd")) {
            return List.of();
        }
        // One directory per namespace, and in it one per running container.
        Path tasks = state.resolve("io.containerd.runtime.v2.task");
        try (Stream<Path> paths = Files.walk(tasks, 2)) {
            return paths.anyMatch(path -> path.getNameCount() == tasks.getNameCount() + 2)
                    ? List.of()
                    : List.of(DoctorFindings.warn(
                            FindingCode.HOST_CONTAINERD_IDLE,
                            "containerd",
                            "the system's containerd runs no containers and uses about " + ByteSizes.format(45 << 20)
                                    + "; Skep starts its own",
                            "unless something else needs it, run systemctl disable --now containerd"));
        } catch (IOException | UncheckedIOException _) {
            // Only root can read containerd's state directory.
            return List.of();
        }
    }

    private Finding binary(String subject, List<String> names, String debianPackage) {
        List<String> there = names.stream().filter(isInstalled).toList();
        return there.isEmpty()
                ? DoctorFindings.fail(
                        FindingCode.HOST_BINARY_MISSING,
                        subject,
                        String.join(" or ", names) + " is not installed",
                        "apt install " + debianPackage + ", or set engine to none for a manager that runs no tasks")
                : DoctorFindings.ok(subject, String.join(", ", there));
    }

    /** Checks that no other process uses the API and swarm ports. */
    public List<Finding> ports() {
        Set<String> ports = new LinkedHashSet<>();
        for (ListenHost host : configuration.hosts()) {
            if (host instanceof ListenHost.Tcp tcp) {
                ports.add("tcp/" + tcp.port());
            }
        }
        ports.addAll(List.of("tcp/2377", "tcp/7946", "udp/7946", "udp/4789"));
        PortOwners owners = new PortOwners(root);
        List<Finding> taken = new ArrayList<>();
        for (String port : ports) {
            owners.of(port).filter(owner -> !owner.isSkep()).ifPresent(owner -> {
                // VXLAN interfaces share a kernel socket, which no process owns.
                if (!owner.name().isEmpty() || !port.equals("udp/4789")) {
                    taken.add(portInUse(port, owner.name()));
                }
            });
        }
        return taken.isEmpty()
                ? List.of(DoctorFindings.ok("ports", String.join(", ", ports) + " are free or used by Skep"))
                : taken;
    }

    private static Finding portInUse(String port, String owner) {
        if (owner.isEmpty()) {
            return DoctorFindings.fail(
                    FindingCode.HOST_PORT_IN_USE, "ports", port + " is in use", "run as root to see the process");
        }
        return DoctorFindings.fail(
                FindingCode.HOST_PORT_IN_USE,
                "ports",
                port + " is in use by " + owner,
                owner.startsWith("dockerd ")
                        ? "remove that Docker Engine from its swarm (docker swarm leave)"
                        : "stop that process");
    }

    /** Checks the MTU of the default route's interface. */
    public Finding mtu() {
        String device = KernelFeatures.readOrEmpty(root.resolve("proc/net/route"))
                .lines()
                .map(line -> line.split("\\s+"))
                .filter(fields -> fields.length > 7 && fields[1].equals("00000000") && fields[7].equals("00000000"))
                .map(fields -> fields[0])
                .findFirst()
                .orElse("");
        String mtu = device.isEmpty()
                ? ""
                : KernelFeatures.readOrEmpty(
                                root.resolve("sys/class/net").resolve(device).resolve("mtu"))
                        .strip();
        if (mtu.isEmpty()) {
            return DoctorFindings.ok("mtu", "no IPv4 default route to check");
        }
        return Integer.parseInt(mtu) >= DEFAULT_MTU
                ? DoctorFindings.ok("mtu", device + " has MTU " + mtu)
                : DoctorFindings.warn(
                        FindingCode.HOST_MTU_LOW,
                        "mtu",
                        device + " has MTU " + mtu + ", but Docker Engine nodes assume " + DEFAULT_MTU,
                        "create networks that they use with -o com.docker.network.driver.mtu=" + mtu);
    }

    /** Checks the API's TLS certificates. */
    public List<Finding> certificates(Instant now) {
        Configuration.Tls tls = configuration.tls();
        if (tls.mode() == TlsMode.OFF) {
            return List.of(DoctorFindings.ok(CERTIFICATES, "TLS is not configured"));
        }
        try {
            TlsMaterial material = TlsMaterial.load(
                    tls.mode() == TlsMode.MUTUAL ? tls.caCertificates() : null, tls.certificate(), tls.key());
            var own = material.chain().getFirst();
            if (now.isBefore(own.getNotBefore().toInstant())) {
                return List.of(DoctorFindings.fail(
                        FindingCode.HOST_CERTIFICATE_NOT_YET_VALID,
                        CERTIFICATES,
                        tls.certificate() + " is not valid before "
                                + own.getNotBefore().toInstant() + "; the current time is " + now,
                        "set the clock"));
            }
            List<Finding> findings = new ArrayList<>();
            boolean expired = now.isAfter(own.getNotAfter().toInstant());
            for (String warning :
                    ExpiryWarnings.current(Map.of(tls.certificate().toString(), own), now)) {
                findings.add(
                        expired
                                ? DoctorFindings.fail(FindingCode.API_CERTIFICATE_EXPIRY, CERTIFICATES, warning, "")
                                : DoctorFindings.warn(FindingCode.API_CERTIFICATE_EXPIRY, CERTIFICATES, warning, ""));
            }
            material.roots()
                    .forEach(authority -> ExpiryWarnings.current(
                                    Map.of("the CA certificate in " + tls.caCertificates(), authority), now)
                            .forEach(warning -> findings.add(DoctorFindings.warn(
                                    FindingCode.API_CERTIFICATE_EXPIRY, CERTIFICATES, warning, ""))));
            return findings.isEmpty()
                    ? List.of(DoctorFindings.ok(
                            CERTIFICATES, "valid until " + own.getNotAfter().toInstant()))
                    : findings;
        } catch (CredentialException e) {
            return List.of(
                    e.getCause() instanceof java.nio.file.AccessDeniedException
                            ? DoctorFindings.warn(
                                    FindingCode.HOST_CHECK_SKIPPED,
                                    CERTIFICATES,
                                    String.valueOf(e.getMessage()),
                                    "run as root to check them")
                            : DoctorFindings.fail(
                                    FindingCode.HOST_CERTIFICATE_UNUSABLE,
                                    CERTIFICATES,
                                    String.valueOf(e.getMessage()),
                                    "create them with skep certs; see skep certs --help"));
        }
    }

    /** Checks the free disk space for images and cluster state. */
    public Finding disk() {
        Path directory = configuration.dataRoot().toAbsolutePath();
        while (!Files.exists(directory) && directory.getParent() != null) {
            directory = directory.getParent();
        }
        // Files.getFileStore fails in a chroot, where the mount point is not visible.
        return disk(directory.toFile().getUsableSpace());
    }

    Finding disk(long freeBytes) {
        String message = ByteSizes.format(freeBytes) + " free for " + configuration.dataRoot();
        String fix = "remove unused data with skep node prune, or move data-root to a larger disk";
        if (freeBytes < DISK_REQUIRED_BYTES) {
            return DoctorFindings.fail(FindingCode.HOST_DISK_LOW, "disk", "only " + message, fix);
        }
        return freeBytes < DISK_RECOMMENDED_BYTES
                ? DoctorFindings.warn(FindingCode.HOST_DISK_LOW, "disk", "only " + message, fix)
                : DoctorFindings.ok("disk", message);
    }
}
