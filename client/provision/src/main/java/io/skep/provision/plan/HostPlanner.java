package io.skep.provision.plan;

import com.google.common.collect.Maps;
import com.google.common.net.InetAddresses;
import io.skep.common.volume.ReplicaPorts;
import io.skep.provision.host.DaemonFacts;
import io.skep.provision.host.FirewallRule;
import io.skep.provision.host.HostFacts;
import io.skep.provision.host.MachineFacts;
import io.skep.provision.host.SkepPackage;
import io.skep.provision.host.SkepVersion;
import io.skep.provision.host.SwarmFacts;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.ssh.CanonicalAddress;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Plans the steps of each host. */
final class HostPlanner {
    private static final String ADVERTISE = "swarm-advertise-addr";
    private static final String MANAGERS = "swarm-managers";

    private final Inventory inventory;
    private final Observation observed;
    private final LocalState local;
    private final Map<InventoryHost, String> sourceByHost = new LinkedHashMap<>();
    private final List<String> managers = new ArrayList<>();

    HostPlanner(Inventory inventory, Observation observed, LocalState local) {
        this.inventory = inventory;
        this.observed = observed;
        this.local = local;
        observed.hosts().forEach((host, facts) -> {
            String address = AddressPlanner.advertised(host, facts);
            sourceByHost.put(host, AddressPlanner.source(facts.machine(), address));
            if (host.isManager()) {
                managers.add(AddressPlanner.withPort(address, 2377));
            }
        });
    }

    private List<String> sources(Predicate<InventoryHost> included) {
        return Maps.filterKeys(sourceByHost, included::test).values().stream()
                .distinct()
                .toList();
    }

    /** Plans a host; the {@code founder} creates the cluster. */
    HostPlan plan(InventoryHost host, HostFacts facts, boolean founder) {
        Map<HostStep, String> steps = new EnumMap<>(HostStep.class);
        String address = AddressPlanner.advertised(host, facts);
        ClusterNode node = observed.node(facts);
        DaemonSettings settings = DaemonSettings.desired(inventory, host, facts, addressSettings(host, facts, address));

        List<Integer> proxyPorts =
                settings.runsContainers() ? new ProxyPlanner(inventory).ports(host, observed.cluster()) : List.of();
        boolean canHoldReplicas = host.runsSkep() && settings.runsContainers();
        List<FirewallRule> rules = new ArrayList<>();
        if (!facts.machine().firewall().isEmpty()) {
            List<String> sources = sources(other -> !other.equals(host));
            List<String> skepSources = sources(other -> !other.equals(host) && other.runsSkep());
            String client = facts.machine().sshClient();
            if (InetAddresses.isInetAddress(client)
                    && !InetAddresses.forString(client).isLoopbackAddress()
                    && !facts.machine().owns(client)
                    && !facts.machine().firewallRules().contains(AddressPlanner.apiRule(FirewallRule.ANY))
                    && !sources.contains(client)) {
                rules.add(AddressPlanner.apiRule(client));
            }
            rules.addAll(AddressPlanner.rules(sources));
            if (settings.values().containsKey("lan-domain")) {
                sources(_ -> true)
                        .forEach(source -> Stream.of("tcp", "udp")
                                .forEach(protocol -> rules.add(new FirewallRule(source, 53, protocol))));
            }
            if (facts.machine().windows()) {
                // Nodes notice a lost host by its missing ping replies. Linux firewalls allow pings by default.
                sources.forEach(source -> rules.add(new FirewallRule(source, 0, "icmp")));
            }
            if (canHoldReplicas) {
                skepSources.forEach(source -> rules.add(new FirewallRule(source, FirewallRule.REPLICA_PORTS, "tcp")));
                skepSources.forEach(source -> rules.add(new FirewallRule(source, ReplicaPorts.LEASE, "udp")));
            }
            rules.addAll(ProxyPlanner.rules(host, proxyPorts, sources));
            rules.addAll(new ProxyPlanner(inventory).tunnelRules(host, observed.cluster()));
            rules.removeAll(facts.machine().firewallRules());
        }
        if (!rules.isEmpty()) {
            steps.put(
                    HostStep.FIREWALL,
                    "add " + rules.size() + " rules to " + facts.machine().firewall());
        }

        List<String> dependencies = facts.machine().missingPackages().stream()
                .filter(name -> host.runsSkep()
                        && switch (name) {
                            case "haproxy" -> !proxyPorts.isEmpty();
                            case "restic" -> inventory.backup() != null;
                            case "git", "openssh-client" ->
                                host.isManager() && inventory.automation().followsStacks();
                            case "containerd", "runc", "nftables" -> settings.runsContainers();
                            default -> true;
                        })
                .toList();
        SkepPackage skepPackage = host.runsSkep() ? SkepPackage.choose(local.packages(), facts) : null;
        if (host.runsSkep()) {
            planSoftware(facts, skepPackage, dependencies, steps);
        }
        List<String> forReplicas = facts.machine().replicationPackages();
        if (canHoldReplicas && !forReplicas.isEmpty()) {
            steps.put(
                    HostStep.REPLICATION_PACKAGES,
                    "install " + String.join(", ", forReplicas) + " for replicated volumes");
        }

        List<String> names = Stream.of(
                        AddressPlanner.endpoint(host, address),
                        address,
                        CanonicalAddress.of(host.target().host()))
                .map(name -> name.toLowerCase(Locale.ROOT))
                .filter(name ->
                        name.matches("[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*|.*:.*")
                                && !name.matches("\\d+"))
                .distinct()
                .toList();
        names = new FloatingAddressPlanner(inventory, observed).certificateNames(host, names);
        planConfiguration(host, facts, settings, names, steps);
        planMembership(host, facts, address, founder, steps);
        List<ReplacedNode> replaced = ReplacedNode.find(facts, observed);
        replaced.stream()
                .filter(former -> node == null || former.isRemovable())
                .forEach(former -> steps.merge(HostStep.REPLACE, former.step(), (one, other) -> one + "; " + other));
        Map<String, String> labels = node == null || steps.containsKey(HostStep.REJOIN) ? Map.of() : node.labels();
        if (!NodeLabels.merge(labels, host.labels()).equals(labels)) {
            steps.put(HostStep.LABELS, "set the labels " + host.labels());
        }
        return new HostPlan(
                host, facts, node, replaced, address, names, settings, rules, dependencies, skepPackage, steps);
    }

    /**
     * Returns the settings for a Skep node whose own address, or the addresses of all its managers, have changed. Later
     * runs keep them up to date.
     */
    private Map<String, Object> addressSettings(InventoryHost host, HostFacts facts, String address) {
        Map<String, Object> settings = new LinkedHashMap<>();
        SwarmFacts swarm = facts.swarm();
        Set<String> managed = facts.daemon().managed().fields().keySet();
        if (!host.runsSkep() || !facts.isMember()) {
            return settings;
        }
        if (managed.contains(ADVERTISE) || hasMoved(facts, address)) {
            MachineFacts machine = facts.machine();
            String link = AddressPlanner.link(machine, address);
            // Prefer the interface name, so that the daemon follows further address changes.
            boolean alone = !address.contains(":")
                    && machine.addresses().stream()
                                    .filter(own -> own.link().equals(link)
                                            && own.subnet().isIpv4())
                                    .count()
                            == 1;
            settings.put(ADVERTISE, alone ? link : address);
        }
        ClusterNode node = observed.node(facts);
        boolean lost = swarm != null
                && (node == null || !node.ready())
                && observed.failed().isEmpty()
                && !swarm.managers().isEmpty()
                && swarm.managers().stream()
                        .filter(managers::contains)
                        .allMatch(AddressPlanner.withPort(address, 2377)::equals)
                && !managers.containsAll(swarm.managers());
        if (lost) {
            settings.put(MANAGERS, managers);
        } else if (managed.contains(MANAGERS) && facts.daemon().setting(MANAGERS) instanceof List<?> known) {
            settings.put(MANAGERS, known);
        }
        return settings;
    }

    private static boolean hasMoved(HostFacts facts, String address) {
        SwarmFacts swarm = facts.swarm();
        return swarm != null && !swarm.address().isEmpty() && !swarm.address().equals(address);
    }

    private static void planSoftware(
            HostFacts facts, @Nullable SkepPackage file, List<String> dependencies, Map<HostStep, String> steps) {
        DaemonFacts daemon = facts.daemon();
        DaemonFacts.Installation installed = daemon.installation();
        String name = file == null
                ? "Skep"
                : "Skep " + file.version().text() + " from " + file.path().getFileName();
        String with = dependencies.isEmpty() ? "" : " with " + String.join(", ", dependencies);
        if (installed.interrupted() && installed.canRollBack() && facts.swarm() == null) {
            steps.put(HostStep.ROLL_BACK, "roll back the interrupted upgrade, and try it again");
        } else if (!daemon.isInstalled() || (installed.interrupted() && !installed.canRollBack())) {
            steps.put(HostStep.INSTALL, "install " + name + with);
        } else if (installed.interrupted()) {
            steps.put(HostStep.UPGRADE, "finish the upgrade to " + name + with);
        } else if (file != null && !file.build().equals(installed.build())) {
            SkepVersion from = installed.version();
            SkepVersion to = file.version();
            steps.put(
                    HostStep.UPGRADE,
                    "%s from %s to %s (%s)%s"
                            .formatted(
                                    to.isOlderThan(from) ? "downgrade" : "upgrade",
                                    from.textBeside(to),
                                    to.textBeside(from),
                                    file.path().getFileName(),
                                    with));
        } else if (!dependencies.isEmpty()) {
            steps.put(HostStep.DEPENDENCIES, "install " + String.join(", ", dependencies));
        }
    }

    private void planConfiguration(
            InventoryHost host,
            HostFacts facts,
            DaemonSettings settings,
            List<String> names,
            Map<HostStep, String> steps) {
        DaemonFacts daemon = facts.daemon();
        List<String> parts = new ArrayList<>();
        LocalState.ServerCertificate certificate =
                local.certificates().get(facts.machine().safeName());
        if (certificate == null
                || !certificate.addresses().containsAll(names)
                || !certificate.digest().equals(daemon.tls().digest())) {
            parts.add("install a certificate for " + String.join(", ", names));
        }
        if (local.isOpenToAllUsers(host, facts)) {
            parts.add("accept only the owner's certificate");
        }
        Set<String> keys = settings.changedKeys(daemon);
        if (!keys.isEmpty()) {
            parts.add("change " + String.join(", ", keys) + " in daemon.json");
        }
        boolean stopped = facts.swarm() == null;
        if (!steps.containsKey(HostStep.INSTALL)
                && (!parts.isEmpty() || daemon.service().restartPending() || stopped)) {
            parts.add((stopped ? "start " : "restart ") + (host.runsSkep() ? "skepd" : "Docker"));
        }
        if (!parts.isEmpty()) {
            steps.put(HostStep.CONFIGURE, String.join("; ", parts));
        }
    }

    private void planMembership(
            InventoryHost host, HostFacts facts, String address, boolean founder, Map<HostStep, String> steps) {
        ClusterNode node = observed.node(facts);
        String as = " as a " + host.role().text() + " at " + address;
        if (founder) {
            steps.put(HostStep.INIT, "create the cluster at " + address);
        } else if (!facts.isMember()) {
            steps.put(
                    HostStep.JOIN,
                    "join" + as
                            + (host.getsBackupKey()
                                    ? ", approved for backups, which gives it the repository's key"
                                    : ""));
        } else if (node == null) {
            // It was removed, or its join was interrupted.
            if (observed.cluster() != null
                    && facts.swarm() != null
                    && !ClusterPlanner.isForeign(facts, observed.cluster())) {
                steps.put(HostStep.REJOIN, "leave, and join again" + as);
            }
        } else if (!host.runsSkep() && hasMoved(facts, address)) {
            steps.put(
                    HostStep.REJOIN,
                    "leave, and join as a new node at " + address + ", because Docker cannot change its address");
        } else if (host.isManager() && !(node.manager() && node.raftMember())) {
            steps.put(HostStep.PROMOTE, "promote to manager");
        } else if (!host.isManager() && (node.manager() || node.raftMember())) {
            steps.put(HostStep.DEMOTE, "demote to worker");
        }
    }
}
