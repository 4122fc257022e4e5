package io.skep.provision.plan;

import io.skep.common.SupportedReleases;
import io.skep.provision.host.DaemonFacts;
import io.skep.provision.host.HostFacts;
import io.skep.provision.host.SkepPackage;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.plan.ClusterPlan.ClusterStep;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Compares the cluster file with what was observed. It does no I/O. */
public final class ClusterPlanner {
    public static final String TWO_MANAGERS =
            "with two managers, the cluster needs both: while one is off, a stack's task that crashes or whose node reboots stays down";

    private final Inventory inventory;
    private final Observation observed;
    private final LocalState local;
    private final PlanOptions options;
    private final FloatingAddressPlanner floatingAddress;
    private final List<HostPlan> hosts = new ArrayList<>();
    private final List<String> problems = new ArrayList<>();
    private final List<String> warnings = new ArrayList<>();
    private final Map<ClusterStep, String> steps = new EnumMap<>(ClusterStep.class);

    private ClusterPlanner(Inventory inventory, Observation observed, LocalState local, PlanOptions options) {
        this.inventory = inventory;
        this.observed = observed;
        this.local = local;
        this.options = options;
        this.floatingAddress = new FloatingAddressPlanner(inventory, observed);
    }

    public static ClusterPlan plan(Inventory inventory, Observation observed, LocalState local, PlanOptions options) {
        return new ClusterPlanner(inventory, observed, local, options).plan();
    }

    private ClusterPlan plan() {
        InventoryHost founder = founder();
        HostPlanner planner = new HostPlanner(inventory, observed, local);
        observed.hosts().forEach((host, facts) -> hosts.add(planner.plan(host, facts, host.equals(founder))));
        problems.addAll(HostChecks.problems(hosts, observed.cluster()));
        hosts.forEach(this::checkOwnership);
        hosts.forEach(this::checkVersion);
        hosts.forEach(this::addWarnings);
        planRestarts();
        planSettings();
        List<ClusterNode> removals = removals();
        removals.forEach(this::checkRemoval);
        hosts.stream().filter(host -> host.has(HostStep.REJOIN)).forEach(host -> checkRemoval(host.node()));
        Map<String, String> contexts = contexts();
        if (founder != null && local.contexts().values().stream().anyMatch(contexts::containsValue)) {
            warnings.add(LostManagers.WARNING);
        }
        String pool = AddressPlanner.pool(observed.hosts().values());
        if (founder != null && !pool.equals(AddressPlanner.DEFAULT_POOL)) {
            warnings.add("the hosts use a part of " + AddressPlanner.DEFAULT_POOL
                    + ", so overlay networks get subnets of " + pool);
        }
        if (hosts.stream()
                .anyMatch(host -> host.settings().values().get("lan-domain") instanceof String domain
                        && domain.matches("(?i)(.*\\.)?local\\.?"))) {
            warnings.add(
                    "lan-domain: most devices resolve names under .local with mDNS, and never ask the cluster's DNS; use a domain such as home or internal");
        }
        long managers =
                inventory.hosts().stream().filter(InventoryHost::isManager).count();
        if (managers % 2 == 0) {
            warnings.add(
                    managers + " managers tolerate no more failures than " + (managers - 1) + "; use an odd number");
        }
        if (managers == 2) {
            warnings.add(TWO_MANAGERS);
        }
        return new ClusterPlan(hosts, observed.failed(), problems, warnings, steps, removals, pool, contexts);
    }

    /** Returns the host that creates the cluster, if it is certain that there is none yet. */
    private @Nullable InventoryHost founder() {
        if (observed.hosts().values().stream().anyMatch(HostFacts::isMember)) {
            return null;
        }
        if (observed.failed().keySet().stream().anyMatch(InventoryHost::isManager)) {
            warnings.add(
                    "the cluster is not created while a manager is left out, because that one may have it already");
            return null;
        }
        return inventory.hosts().stream()
                .filter(InventoryHost::isManager)
                .findFirst()
                .orElseThrow();
    }

    /** Returns whether a swarm member that is not in the cluster's node list belongs to a different swarm. */
    static boolean isForeign(HostFacts facts, ClusterFacts cluster) {
        String root = facts.daemon().tls().swarmCa().strip();
        return root.isEmpty()
                ? !facts.nodeId().isEmpty()
                : !root.contains(cluster.rootCa().strip());
    }

    private void checkOwnership(HostPlan host) {
        String name = host.host().name();
        HostFacts facts = host.facts();
        ClusterFacts cluster = observed.cluster();
        if (cluster != null
                && facts.isMember()
                && facts.swarm() != null
                && host.node() == null
                && (isForeign(facts, cluster)
                        || (facts.swarm().manager()
                                && !facts.swarm().clusterId().equals(cluster.id())))) {
            problems.add(
                    name
                            + ": it is in another swarm; run skep swarm leave there (with Docker Engine: docker swarm leave), or remove it from the file");
        }
        String ca = facts.daemon().tls().clientCa();
        if (cluster == null
                && facts.isMember()
                && observed.failed().isEmpty()
                && hosts.stream()
                        .noneMatch(other -> other.host().runsSkep()
                                && other.facts().isMember()
                                && (other.host().isManager()
                                        || other.facts().swarm() == null
                                        || other.facts().swarm().manager()))) {
            if (ca.isBlank()) {
                problems.add(
                        name
                                + ": it is in a swarm whose managers are not in the file; add them, or run skep swarm leave there (with Docker Engine: docker swarm leave)");
            } else if (!problems.contains(LostManagers.PROBLEM)) {
                problems.add(LostManagers.PROBLEM);
            }
        }
        if (!ca.isBlank() && !options.replaceCa() && local.trust().apply(ca) == LocalState.ClientTrust.FOREIGN) {
            problems.add(name + ": its API trusts a CA that is not on this computer; get it with skep cluster connect,"
                    + " name that CA's directory with --certs,"
                    + " or lock out its clients with --replace-ca");
        }
    }

    private void checkVersion(HostPlan host) {
        SkepPackage file = host.skepPackage();
        if (file == null || !(host.has(HostStep.INSTALL) || host.has(HostStep.UPGRADE))) {
            return;
        }
        DaemonFacts.Installation installed = host.facts().daemon().installation();
        String subject = host.host().name() + ": " + file.path() + " has Skep "
                + file.version().textBeside(installed.version());
        if (file.version().isUnsupported()) {
            problems.add(subject + ", but this client installs none older than " + SupportedReleases.OLDEST
                    + "; use a newer package");
        } else if (!options.downgrade()
                && !installed.interrupted()
                && file.version().isOlderThan(installed.version())) {
            problems.add(subject + ", which is older than the installed "
                    + installed.version().textBeside(file.version()) + "; use a newer package, or --downgrade");
        }
    }

    private void addWarnings(HostPlan host) {
        String name = host.host().name();
        for (String listener : DaemonSettings.newlySecuredListeners(host.facts().daemon())) {
            warnings.add(name + ": the listener " + listener
                    + " is kept, but its clients will need TLS and a certificate from the cluster's CA");
        }
        if (local.isOpenToAllUsers(host.host(), host.facts())) {
            warnings.add(name + ": every certificate of the cluster's CA controls this Docker Engine on port "
                    + DaemonSettings.API_PORT + ", also a viewer's or a revoked one; skep cluster apply restricts it to"
                    + " the owner's certificate, and restarts Docker");
        }
        if (host.host().runsSkep() && host.settings().values().get("lan-domain") instanceof String) {
            String link = host.settings().values().get("lan-interface") instanceof String named
                    ? named
                    : AddressPlanner.link(host.facts().machine(), host.address());
            host.facts().machine().addresses().stream()
                    .filter(own -> own.link().equals(link))
                    .flatMap(own ->
                            Stream.of("53/udp", "53/tcp").flatMap(port -> host.portInUse(own.address(), port).stream()))
                    .findFirst()
                    .ifPresent(
                            conflict -> warnings.add(
                                    conflict
                                            + ", so the LAN DNS cannot start there; stop that program, or limit it to other addresses"));
        }
        ClusterNode node = host.node();
        host.replaced().stream()
                .filter(former -> !former.isRemovable())
                .forEach(former ->
                        warnings.add(name + ": " + former.volumeWarning(node == null ? "NEW-NODE-ID" : node.id())));
    }

    private void checkRemoval(@Nullable ClusterNode node) {
        ClusterFacts cluster = observed.cluster();
        if (node != null && cluster != null && !cluster.volumesOf(node).isEmpty()) {
            problems.add(node.removalProblem(cluster.volumesOf(node)));
        }
    }

    private void planRestarts() {
        ClusterFacts cluster = observed.cluster();
        if (hosts.stream()
                .anyMatch(host -> host.has(HostStep.UPGRADE) && host.facts().isMember())) {
            steps.put(ClusterStep.BACK_UP, "back up the cluster state to this computer before the upgrade");
        }
        if (cluster == null) {
            if (hosts.stream().anyMatch(host -> host.facts().isMember())) {
                warnings.add("the cluster has no leader, so this plan covers only the hosts");
            }
            return;
        }
        if (cluster.heartbeatRaised()) {
            steps.put(ClusterStep.RESTORE_HEARTBEAT, "restore the heartbeat period after an interrupted run");
        }
        if (inventory.hosts().stream().filter(InventoryHost::isManager).count() < 3
                && hosts.stream()
                        .anyMatch(host -> host.host().isManager()
                                && host.isServing()
                                && (host.has(HostStep.UPGRADE) || host.has(HostStep.CONFIGURE)))) {
            warnings.add(
                    "with fewer than three managers, the cluster accepts no commands while one restarts; containers keep running");
        }
        if (hosts.stream()
                .anyMatch(host -> host.host().runsSkep()
                        && host.settings().runsContainers()
                        && host.isServing()
                        && (host.has(HostStep.UPGRADE) || host.has(HostStep.CONFIGURE)))) {
            warnings.add("while skepd restarts, DNS lookups in its containers wait, and may fail on a slow host");
        }
    }

    private void planSettings() {
        ClusterFacts cluster = observed.cluster();
        if (cluster == null && hosts.stream().anyMatch(host -> host.facts().isMember())) {
            return;
        }
        String policy = cluster == null ? "docker" : cluster.volumePolicy();
        if (!policy.equals(inventory.volumePolicy())) {
            steps.put(ClusterStep.VOLUME_POLICY, "set the volume policy to " + inventory.volumePolicy());
        }
        floatingAddress.step().ifPresent(step -> steps.put(ClusterStep.FLOATING_ADDRESS, step));
        floatingAddress.problem().ifPresent(problems::add);
        ProxyPlanner proxy = new ProxyPlanner(inventory);
        steps.putAll(proxy.steps(observed.cluster()));
        warnings.addAll(proxy.warnings(observed));
        Inventory.BackupTarget backup = inventory.backup();
        if (backup != null
                && (cluster == null
                        || !cluster.backup().location().equals(backup.repository())
                        || backup.schedule().differsFrom(cluster.backup()))) {
            steps.put(ClusterStep.BACKUP_TARGET, "schedule backups to " + backup.repository());
        }
    }

    private List<ClusterNode> removals() {
        ClusterFacts cluster = observed.cluster();
        if (cluster == null) {
            return List.of();
        }
        Set<String> listed = new HashSet<>();
        for (HostPlan host : hosts) {
            listed.add(host.facts().nodeId());
            host.replaced().forEach(former -> listed.add(former.node().id()));
        }
        List<ClusterNode> unlisted = cluster.nodes().stream()
                .filter(node -> !listed.contains(node.id()))
                .toList();
        if (!observed.failed().isEmpty()
                || hosts.stream()
                        .anyMatch(host ->
                                host.facts().isMember() && host.facts().nodeId().isEmpty())) {
            if (options.prune() && !unlisted.isEmpty()) {
                warnings.add(
                        "no node is removed while a host of the file does not respond, because it may be that node");
            }
            return List.of();
        }
        if (!options.prune()) {
            unlisted.forEach(node -> warnings.add("node " + node.hostname() + " (" + node.id()
                    + ") is not in the file; add it, or remove it with skep cluster apply --prune"));
            return List.of();
        }
        return unlisted;
    }

    private Map<String, String> contexts() {
        Map<String, String> contexts = new LinkedHashMap<>();
        for (HostPlan host : hosts) {
            String endpoint = AddressPlanner.tlsEndpoint(host.host(), host.address());
            contexts.put(inventory.name() + "-" + host.facts().machine().safeName(), endpoint);
            if (host.host().isManager()) {
                contexts.putIfAbsent(inventory.name(), endpoint);
            }
        }
        floatingAddress.endpoint(local).ifPresent(endpoint -> contexts.put(inventory.name(), endpoint));
        for (String name : local.foreignContexts()) {
            if (contexts.remove(name) != null) {
                warnings.add("the docker context " + name
                        + " is not from skep cluster, and is kept; remove it, or rename the cluster");
            }
        }
        boolean stale = observed.failed().isEmpty()
                && !contexts.keySet().containsAll(local.contexts().keySet());
        if (stale || !local.contexts().entrySet().containsAll(contexts.entrySet())) {
            steps.put(
                    ClusterStep.CONTEXTS,
                    "write the docker contexts " + inventory.name() + " and " + inventory.name() + "-HOST");
        }
        return contexts;
    }
}
