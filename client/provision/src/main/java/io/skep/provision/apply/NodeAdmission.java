package io.skep.provision.apply;

import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.provision.host.DaemonFacts;
import io.skep.provision.host.HostFacts;
import io.skep.provision.host.SkepHost;
import io.skep.provision.host.SwarmFacts;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.plan.ClusterFacts;
import io.skep.provision.plan.ClusterNode;
import io.skep.provision.plan.ClusterPlan;
import io.skep.provision.plan.HostPlan;
import io.skep.provision.plan.HostStep;
import io.skep.provision.plan.Observation;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The parts of {@code apply} that make a node of a Docker host, split so that only {@link #enter} needs Docker stopped.
 */
public final class NodeAdmission {
    /**
     * How a host enters the cluster. It is decided while Docker's networks exist.
     *
     * @param clusterId empty if the host creates the cluster
     * @param formerNodes the IDs of the nodes that the cluster had before
     */
    public record Ticket(
            String clusterId, String hostname, String address, String addressPool, List<String> formerNodes) {
        public static Ticket read(JsonView json) {
            return new Ticket(
                    json.text("ClusterID"),
                    json.text("Hostname"),
                    json.text("Address"),
                    json.text("AddressPool"),
                    json.strings("FormerNodes"));
        }

        public Map<String, Object> json() {
            return Map.of(
                    "ClusterID",
                    clusterId,
                    "Hostname",
                    hostname,
                    "Address",
                    address,
                    "AddressPool",
                    addressPool,
                    "FormerNodes",
                    formerNodes);
        }

        public boolean joins() {
            return !clusterId.isEmpty();
        }

        /** Returns whether the host has entered as this node. An interrupted join may have left several. */
        public boolean isFor(String nodeId, @Nullable String nodeName) {
            return !formerNodes.contains(nodeId) && hostname.equals(nodeName);
        }
    }

    /** Those of Docker's settings that the plan checks, and that Skep gets. */
    private static final Set<String> CHECKED_SETTINGS =
            Set.of("hosts", "tlsverify", "bip", "bridge", "fixed-cidr", "default-address-pools");

    private final ClusterHosts hosts;
    private final Provisioner provisioner;
    private final Provisioner.Workstation local;
    private final Membership membership;
    private Observation observed = new Observation(Map.of(), Map.of(), null);

    NodeAdmission(
            ClusterHosts hosts, Provisioner provisioner, Provisioner.Workstation local, ProvisionProgress progress) {
        this.hosts = hosts;
        this.provisioner = provisioner;
        this.local = local;
        this.membership = new Membership(hosts, progress, local.timeout());
    }

    /** Observes the hosts. The other methods work from the last observation. */
    public void observe() throws IOException {
        observed = hosts.observeAgain();
    }

    /** Returns the cluster if it exists and has a leader. */
    public @Nullable ClusterFacts cluster() {
        return observed.cluster();
    }

    public boolean hasOtherMembers(InventoryHost host) {
        return observed.hosts().entrySet().stream()
                .anyMatch(each -> !each.getKey().equals(host) && each.getValue().isMember());
    }

    /** Returns a manager of {@link #cluster}, or null. */
    public @Nullable ApiClient manager() throws IOException {
        return observed.cluster() == null ? null : hosts.manager().api();
    }

    /** Plans the cluster as if Docker had left some hosts. {@code dockers} has the facts of their Docker Engines. */
    public ClusterPlan plan(Map<InventoryHost, DaemonFacts> dockers) throws IOException {
        Map<InventoryHost, HostFacts> facts = new LinkedHashMap<>(observed.hosts());
        dockers.forEach((host, docker) -> facts.computeIfPresent(
                host,
                (_, own) -> new HostFacts(
                        own.machine().withoutDocker(), withSettingsOf(docker, own.daemon()), own.swarm(), List.of())));
        return provisioner.plan(new Observation(facts, observed.failed(), observed.cluster()));
    }

    private static DaemonFacts withSettingsOf(DaemonFacts docker, DaemonFacts skep) {
        Map<String, @Nullable Object> settings = docker.settings().fields();
        settings.keySet().retainAll(CHECKED_SETTINGS);
        settings.putAll(skep.settings().fields());
        // Skep's own certificates, if any, are from an interrupted run and have no clients.
        var tls = new DaemonFacts.TlsFiles(
                skep.tls().directory(),
                skep.tls().digest(),
                docker.tls().clientCa(),
                skep.tls().swarmCa());
        return new DaemonFacts(skep.installation(), new JsonView(settings), skep.managed(), tls, skep.service());
    }

    /** Returns the plan of one host, and fails if the host is left out. */
    public static HostPlan of(ClusterPlan plan, InventoryHost host) throws IOException {
        return plan.hosts().stream()
                .filter(each -> each.host().equals(host))
                .findFirst()
                .orElseThrow(
                        () -> new IOException(host.name() + ": " + plan.failed().get(host)));
    }

    /** Installs Skep, which does not start while Docker runs, and opens the firewalls. */
    public void install(ClusterPlan plan, InventoryHost host) throws IOException {
        for (HostPlan each : plan.hosts()) {
            if (each.host().equals(host)) {
                provisioner.prepare(each.withSteps(step -> step != HostStep.CONFIGURE));
            } else if (each.facts().isMember() && each.has(HostStep.FIREWALL)) {
                provisioner.prepare(each.withSteps(step -> step == HostStep.FIREWALL));
            }
        }
    }

    /** Adds TLS and the file's settings to those that the host has from Docker, so that skepd needs no second start. */
    public Ticket configure(InventoryHost host) throws IOException {
        observe();
        ClusterFacts cluster = observed.cluster();
        ClusterPlan plan = provisioner.planHosts(observed, List.of());
        HostPlan own = of(plan, host);
        if (cluster == null && !own.has(HostStep.INIT)) {
            throw new IOException("the cluster has no leader; see skep cluster status");
        }
        local.certificates().issue(List.of(own));
        SkepHost skep = (SkepHost) hosts.driver(host);
        skep.configure(own.facts(), local.certificates().files(own), false);
        skep.confirmStoppedConfiguration();
        return new Ticket(
                observed.clusterId(),
                own.facts().machine().hostname(),
                own.address(),
                plan.addressPool(),
                cluster == null
                        ? List.of()
                        : cluster.nodes().stream().map(ClusterNode::id).toList());
    }

    /** Returns a manager of the cluster that a host joins. */
    public ManagerApi managerFor(Ticket ticket) throws IOException {
        if (!ticket.clusterId().equals(observed.clusterId())) {
            throw new IOException(
                    "no manager of the cluster that the host was joining responds; start the managers, and name their cluster file with -f");
        }
        return hosts.manager();
    }

    /**
     * Creates or joins the cluster unless that is done, and returns a manager once the node is ready. A host joins as a
     * worker, so that an undo cannot cost the quorum; {@code apply} promotes it.
     */
    public ApiClient enter(ApiClient node, Ticket ticket) throws IOException {
        ManagerApi manager = ticket.joins() ? managerFor(ticket) : new ManagerApi(node);
        HostTasks.await(
                local.timeout(),
                () -> SwarmFacts.read(node).state().equals("pending") ? "the node has not reached a manager" : "");
        if (SwarmFacts.read(node).state().equals("inactive")) {
            if (ticket.joins()) {
                membership.joinAsWorker(node, ticket.address());
            } else {
                Membership.create(node, ticket.address(), ticket.addressPool());
            }
        }
        HostTasks.await(
                local.timeout(),
                () -> manager.node(SwarmFacts.read(node).nodeId()).isHealthy() ? "" : "the node is not ready");
        if (!ticket.joins()) {
            provisioner.setVolumePolicy(manager);
        }
        return manager.api();
    }

    /** Removes the node of a host that has returned to Docker. */
    public void removeNode(Ticket ticket) throws IOException {
        ManagerApi manager = managerFor(ticket);
        for (ClusterNode node : manager.nodes()) {
            if (ticket.isFor(node.id(), node.hostname())) {
                manager.removeNode(node.id());
            }
        }
    }
}
