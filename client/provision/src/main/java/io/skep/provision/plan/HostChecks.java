package io.skep.provision.plan;

import io.skep.common.json.JsonView;
import io.skep.common.network.Subnet;
import io.skep.provision.host.DaemonFacts;
import io.skep.provision.host.LinuxDaemon;
import io.skep.provision.host.MachineFacts;
import io.skep.provision.host.MachineFacts.LinkSubnet;
import io.skep.provision.inventory.InventoryHost;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Finds the reasons why hosts cannot form a cluster, before anything is changed. */
final class HostChecks {
    static final Duration CLOCK_SKEW_MAX = Duration.ofSeconds(30);

    private static final Pattern VERSION = Pattern.compile("(\\d{1,4})\\.(\\d{1,4}).*");

    private final List<HostPlan> hosts;
    private final List<String> problems = new ArrayList<>();

    private HostChecks(List<HostPlan> hosts) {
        this.hosts = hosts;
    }

    static List<String> problems(List<HostPlan> hosts, @Nullable ClusterFacts cluster) {
        HostChecks checks = new HostChecks(hosts);
        for (HostPlan host : hosts) {
            checks.checkMachine(host);
            if (host.facts().machine().windows() && !host.facts().daemon().isInstalled()) {
                checks.add(
                        host,
                        "a Windows host needs Docker Engine as the service \"docker\", which Docker Desktop does not provide;"
                                + " install Docker Engine, and list the host as a worker with \"engine: docker\"");
            } else if (host.host().runsSkep()) {
                checks.checkSkep(host);
            } else {
                checks.checkDocker(host);
            }
            checks.checkDataRoot(host);
            checks.checkWitness(host, cluster);
            checks.checkPorts(host);
            checks.checkSubnets(host, cluster);
        }
        checks.checkUnique(
                "host name",
                host -> host.facts().machine().safeName(),
                "rename one: hostnamectl set-hostname NAME",
                "rename it in PowerShell: Rename-Computer -NewName NAME -Restart");
        checks.checkUnique(
                "machine ID",
                host -> host.facts().machine().machineId(),
                "list each host once; on a cloned disk run: rm /etc/machine-id && systemd-machine-id-setup",
                "list each host once; give a cloned virtual machine a new BIOS UUID in its hypervisor");
        checks.checkUnique("address", HostPlan::address, "set \"advertise\" to the address that the other nodes reach");
        checks.checkUnique(
                "node ID",
                host -> host.facts().nodeId(),
                "on the clone run: skep swarm leave --force (with Docker Engine: docker swarm leave)");
        return checks.problems;
    }

    private void add(HostPlan host, String problem) {
        problems.add(host.host().name() + ": " + problem);
    }

    private void checkMachine(HostPlan host) {
        MachineFacts machine = host.facts().machine();
        if (!machine.windows() && !machine.systemd()) {
            add(host, machine.operatingSystem() + " does not run systemd; install this node manually");
        }
        if (machine.clockOffset().abs().compareTo(CLOCK_SKEW_MAX) > 0) {
            add(
                    host,
                    "its clock is " + machine.clockOffset().abs().toSeconds() + " s "
                            + (machine.clockOffset().isNegative() ? "behind" : "ahead of")
                            + " this computer's (limit: 30 s); synchronize it: "
                            + (machine.windows() ? "w32tm /resync" : "timedatectl set-ntp true"));
        }
        if (host.address().isEmpty()) {
            add(host, "it has no network address; set \"advertise\"");
        }
        if (!machine.missingModules().isEmpty() && host.settings().runsContainers()) {
            add(
                    host,
                    "kernel " + machine.kernel() + " lacks the modules " + String.join(", ", machine.missingModules())
                            + "; install them (Ubuntu on a Raspberry Pi: linux-modules-extra-raspi)");
        }
        if (host.facts().swarm() != null && host.facts().swarm().state().equals("locked")) {
            add(host, "the manager is locked; run skep swarm unlock there");
        }
    }

    private void checkSkep(HostPlan host) {
        MachineFacts machine = host.facts().machine();
        if (machine.windows()) {
            add(host, "Skep does not run on Windows; set \"engine: docker\"");
            return;
        }
        if (!machine.architecture().matches("x64|arm64")) {
            add(
                    host,
                    "unsupported architecture " + machine.architecture()
                            + ": Skep needs 64-bit x64 or ARM64; use \"engine: docker\"");
        } else if (host.skepPackage() == null && (host.has(HostStep.INSTALL) || host.has(HostStep.UPGRADE))) {
            add(
                    host,
                    "no Skep package for " + machine.architecture()
                            + " found; download one from a release or build it, and name it or its directory with --package");
        }
        if (host.skepPackage() != null && (host.has(HostStep.INSTALL) || host.has(HostStep.UPGRADE))) {
            String problem = host.skepPackage().glibcProblem(machine.glibc());
            if (problem != null) {
                add(host, problem);
            }
        }
        if (isBelow(machine.kernel(), 5, 6)) {
            add(host, "kernel " + machine.kernel() + " is too old: Skep needs 5.6 or newer");
        }
        String conflict = machine.docker().conflictWithSkep();
        if (conflict != null) {
            add(host, conflict);
        }
    }

    private void checkDocker(HostPlan host) {
        DaemonFacts daemon = host.facts().daemon();
        String unmanaged = host.facts().machine().docker().configurationProblem();
        if (unmanaged != null) {
            add(host, unmanaged);
        } else if (!daemon.isInstalled()) {
            add(host, "Docker Engine is not installed as a service; install it, or set \"engine: skep\"");
        } else if (isBelow(daemon.installation().build(), 20, 10)) {
            add(host, "Docker Engine " + daemon.installation().build() + " is too old: a worker needs 20.10 or newer");
        }
        if (host.facts().machine().runningUnits().contains("skepd")
                && !host.facts().machine().runningUnits().contains("docker")) {
            add(host, "Skep is running; set \"engine: skep\", or uninstall it");
        }
        if (Boolean.TRUE.equals(host.settings().values().get("live-restore"))) {
            add(
                    host,
                    "Docker cannot join a swarm with live-restore; set \"live-restore: false\" in the host's daemon settings");
        }
        DockerFirewall.conflictWithSwarm(host.settings(), daemon.service().command())
                .ifPresent(problem -> add(host, problem));
        if (host.facts().swarm() != null && host.facts().swarm().manager()) {
            add(host, "it is a manager of a Docker swarm; take that over with skep cluster adopt, or leave it");
        }
    }

    /** In an empty directory, the daemon would start outside the cluster and without its volumes. */
    private void checkDataRoot(HostPlan host) {
        if (!host.facts().isMember() || host.facts().machine().windows()) {
            return;
        }
        LinuxDaemon daemon = host.host().runsSkep() ? LinuxDaemon.SKEP : LinuxDaemon.DOCKER;
        String present = daemon.dataRoot(host.facts().daemon().settings()).replaceFirst("/+$", "");
        String wanted = daemon.dataRoot(new JsonView(host.settings().values())).replaceFirst("/+$", "");
        if (!present.equals(wanted)) {
            add(
                    host,
                    "data-root cannot change, because " + present
                            + " has the node's identity and volumes; undo that edit."
                            + "\nTo keep the data in " + wanted + " instead, do this on the host:"
                            + "\n1. systemctl disable %1$s.socket %1$s.service, and reboot".formatted(daemon.unit())
                            + "\n2. move the content of " + present + " there, and bind-mount it at " + present
                            + " in /etc/fstab"
                            + "\n3. systemctl enable %1$s.socket %1$s.service, and reboot".formatted(daemon.unit()));
        }
    }

    private void checkWitness(HostPlan host, @Nullable ClusterFacts cluster) {
        ClusterNode node = host.node();
        if (host.host().role() == InventoryHost.Role.WITNESS
                && node != null
                && cluster != null
                && !"none".equals(host.facts().daemon().setting("engine"))
                && (node.active() || !cluster.volumesOf(node).isEmpty())) {
            add(
                    host,
                    "a witness runs no containers and keeps no volumes; first run skep node drain " + node.hostname()
                            + ", and move or release any volumes that stay");
        }
    }

    private void checkPorts(HostPlan host) {
        List<String> ports = new ArrayList<>(List.of(DaemonSettings.API_PORT + "/tcp"));
        if (!host.facts().isMember()) {
            ports.addAll(List.of("7946/tcp", "7946/udp", "4789/udp"));
        }
        if (host.host().isManager()) {
            ports.add("2377/tcp");
        }
        boolean running =
                host.facts().machine().runningUnits().contains(host.host().runsSkep() ? "skepd" : "docker");
        for (String port : ports) {
            String process = host.facts().machine().listeners().get(port);
            // The kernel's VXLAN socket has no process.
            if (process != null && !(running && process.matches(host.host().runsSkep() ? "java|skepd|" : "dockerd|"))) {
                add(
                        host,
                        "port " + port + " is in use" + (process.isEmpty() ? "" : " by " + process)
                                + "; stop that program");
            }
        }
    }

    private void checkSubnets(HostPlan host, @Nullable ClusterFacts cluster) {
        List<Subnet> lan = AddressPlanner.lan(host.facts().machine());
        if (cluster != null && host.node() == null) {
            cluster.networks()
                    .forEach((subnet, name) -> lan.stream()
                            .filter(subnet::overlaps)
                            .forEach(own -> add(
                                    host,
                                    "its network " + own + " overlaps " + subnet + " of the overlay network " + name
                                            + "; create that network again with another --subnet")));
        }
        JsonView settings = new JsonView(host.settings().values());
        List<String> configured = new ArrayList<>(List.of(settings.text("bip"), settings.text("fixed-cidr")));
        settings.list("default-address-pools").forEach(pool -> configured.add(pool.text("base")));
        for (String text : configured) {
            try {
                lan.stream()
                        .filter(own -> !text.isEmpty()
                                && settings.text("bridge").isEmpty()
                                && Subnet.parse(text).overlaps(own))
                        .forEach(own -> add(
                                host,
                                text + " in its daemon settings overlaps its network " + own
                                        + "; choose another subnet"));
            } catch (IllegalArgumentException e) {
                add(host, "invalid subnet \"" + text + "\" in its daemon settings");
            }
        }
        for (LinkSubnet bridge : host.facts().machine().addresses()) {
            for (HostPlan other : hosts) {
                if (bridge.isForContainers()
                        && !other.address().isEmpty()
                        && bridge.subnet().contains(Subnet.address(other.address()))) {
                    add(
                            host,
                            "the subnet " + bridge.subnet().network() + " of " + bridge.link()
                                    + " contains the address of " + other.host().name()
                                    + "; remove that network, or move it with bip or default-address-pools");
                }
            }
        }
    }

    private void checkUnique(String what, Function<HostPlan, String> property, String fix) {
        checkUnique(what, property, fix, fix);
    }

    private void checkUnique(String what, Function<HostPlan, String> property, String linuxFix, String windowsFix) {
        Map<String, HostPlan> seen = new HashMap<>();
        for (HostPlan host : hosts) {
            String value = property.apply(host);
            HostPlan first = value.isEmpty() ? null : seen.putIfAbsent(value, host);
            if (first != null) {
                String fix = host.facts().machine().windows() ? windowsFix : linuxFix;
                add(host, "it has the same " + what + " as " + first.host().name() + " (" + value + "); " + fix);
            }
        }
    }

    private static boolean isBelow(String version, int major, int minor) {
        Matcher parts = VERSION.matcher(version);
        return parts.matches()
                && Integer.parseInt(parts.group(1)) * 10_000 + Integer.parseInt(parts.group(2))
                        < major * 10_000 + minor;
    }
}
