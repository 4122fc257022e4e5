package io.skep.provision.apply;

import io.skep.apitypes.ErrorCode;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import io.skep.http.JsonText;
import io.skep.provision.host.SwarmFacts;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.plan.AddressPlanner;
import io.skep.provision.plan.ClusterNode;
import io.skep.provision.plan.ClusterPlan;
import io.skep.provision.plan.HostPlan;
import io.skep.provision.plan.HostStep;
import io.skep.provision.plan.NodeLabels;
import io.skep.provision.plan.ReplacedNode;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Predicate;

/**
 * Creates the cluster, and changes its nodes. The Raft group changes by one manager at a time, and grows before it
 * shrinks.
 */
final class Membership {
    private static final Duration DRAIN_TIMEOUT = Duration.ofMinutes(10);

    private final ClusterHosts hosts;
    private final ProvisionProgress progress;
    private final Duration timeout;
    private final ReentrantLock raftChange = new ReentrantLock();

    Membership(ClusterHosts hosts, ProvisionProgress progress, Duration timeout) {
        this.hosts = hosts;
        this.progress = progress;
        this.timeout = timeout;
    }

    void apply(ClusterPlan plan) throws IOException {
        for (HostPlan founder : plan.with(HostStep.INIT)) {
            progress.status(founder.host().name(), "creating the cluster");
            create(hosts.driver(founder.host()).api(), founder.address(), plan.addressPool());
            hosts.useManager(founder.host());
        }
        // A lost manager counts against the quorum, and has the Raft address of its successor.
        for (HostPlan host : plan.with(HostStep.REPLACE)) {
            for (ReplacedNode former : host.replaced()) {
                if (former.node().manager() || former.node().raftMember()) {
                    progress.status(host.host().name(), "demoting its former node");
                    demote(former.node().id());
                }
            }
        }
        JsonView tokens = hosts.manager().api().get("/swarm").at("JoinTokens");
        List<String> managers = managerAddresses();
        HostTasks.parallel(plan.hosts(), host -> {
                    if (host.host().isManager()) {
                        raftChange.lock();
                    }
                    try {
                        enter(host, tokens.text(host.host().isManager() ? "Manager" : "Worker"), managers);
                    } finally {
                        if (host.host().isManager()) {
                            raftChange.unlock();
                        }
                    }
                })
                .forEach((host, reason) -> hosts.leaveOut(host.host(), reason));

        List<HostPlan> demoted = plan.with(HostStep.DEMOTE);
        if (demoted.isEmpty() && plan.removals().isEmpty()) {
            return;
        }
        if (hosts.failures().keySet().stream().anyMatch(InventoryHost::isManager)) {
            progress.note("warning: no node is demoted or removed while a manager is left out");
            return;
        }
        hosts.useManager(plan.hosts().stream()
                .map(HostPlan::host)
                .filter(InventoryHost::isManager)
                .findFirst()
                .orElseThrow());
        // Remove down managers first, because they count against the quorum.
        List<ClusterNode> removals = new ArrayList<>(plan.removals());
        for (ClusterNode node : plan.removals()) {
            if (!node.ready()) {
                remove(node);
                removals.remove(node);
            }
        }
        for (HostPlan host : demoted) {
            progress.status(host.host().name(), "demoting");
            demote(host.facts().nodeId());
        }
        for (ClusterNode node : removals) {
            remove(node);
        }
    }

    static void create(ApiClient api, String address, String addressPool) throws IOException {
        api.post(
                "/swarm/init",
                Map.of(
                        "ListenAddr",
                        listenAddress(address),
                        "AdvertiseAddr",
                        address,
                        "DefaultAddrPool",
                        List.of(addressPool),
                        "SubnetSize",
                        24));
    }

    void joinAsWorker(ApiClient api, String address) throws IOException {
        join(api, address, hosts.manager().api().get("/swarm").text("JoinTokens", "Worker"), managerAddresses());
    }

    private List<String> managerAddresses() throws IOException {
        return hosts.manager().api().get("/nodes").list().stream()
                .filter(node -> node.text("ManagerStatus", "Reachability").equals("reachable"))
                .map(node -> node.text("ManagerStatus", "Addr"))
                .toList();
    }

    /**
     * The join request times out after 20 s, but the daemon continues in the background. A slow host may need that
     * long.
     */
    private void join(ApiClient api, String address, String token, List<String> managers) throws IOException {
        try {
            api.post(
                    "/swarm/join",
                    Map.of(
                            "ListenAddr",
                            listenAddress(address),
                            "AdvertiseAddr",
                            address,
                            "RemoteAddrs",
                            managers,
                            "JoinToken",
                            token));
        } catch (ApiStatusException e) {
            if (e.code() != ErrorCode.JOIN_PENDING) {
                throw e;
            }
            HostTasks.await(timeout, () -> {
                JsonView info = api.get("/info");
                String error = info.text("Swarm", "Error");
                return info.text("Swarm", "LocalNodeState").equals("active")
                        ? ""
                        : "the node has not joined: "
                                + (error.isEmpty() ? "check that it reaches the managers' port" : error);
            });
        }
    }

    private void enter(HostPlan host, String token, List<String> managers) throws IOException {
        ApiClient api = hosts.driver(host.host()).api();
        String id = host.facts().nodeId();
        if (host.has(HostStep.REJOIN)) {
            progress.status(host.host().name(), "leaving the cluster");
            if (host.node() != null) {
                requireNoVolumes(host.node());
                hosts.manager().removeNode(id);
            }
            api.post("/swarm/leave?force=true", Map.of());
        }
        boolean joins = host.has(HostStep.JOIN) || host.has(HostStep.REJOIN);
        if (joins) {
            progress.status(
                    host.host().name(), "joining as a " + host.host().role().text());
            join(api, host.address(), token, managers);
        }
        if (joins || host.has(HostStep.INIT)) {
            id = SwarmFacts.read(api).nodeId();
        }
        if (host.has(HostStep.REPLACE)) {
            progress.status(host.host().name(), "replacing its former node");
            for (ReplacedNode former : host.replaced()) {
                replace(former, id);
            }
        }
        if (host.has(HostStep.PROMOTE)) {
            progress.status(host.host().name(), "promoting");
            hosts.manager().updateNode(id, spec -> spec.put("Role", "manager"));
        }
        if (host.has(HostStep.JOIN) && host.host().getsBackupKey()) {
            hosts.manager().updateNode(id, spec -> {
                Map<String, String> labels = new JsonView(spec).texts("Labels");
                labels.putIfAbsent(SkepLabel.PROJECTS.key(), "approved");
                spec.put("Labels", labels);
            });
        }
        if (host.has(HostStep.LABELS)) {
            hosts.manager()
                    .updateNode(
                            id,
                            spec -> spec.put(
                                    "Labels",
                                    NodeLabels.merge(
                                            new JsonView(spec).texts("Labels"),
                                            host.host().labels())));
        }
        if (joins || host.has(HostStep.INIT) || host.has(HostStep.PROMOTE)) {
            await(id, ClusterNode::isHealthy, "is not ready");
            if (host.host().isManager()) {
                // The leader lists a new member as reachable before it has responded.
                String own = id;
                HostTasks.await(
                        timeout, () -> new ManagerApi(api).node(own).isHealthy() ? "" : "the manager has not started");
            }
        }
    }

    private void replace(ReplacedNode former, String successorId) throws IOException {
        hosts.manager().updateNode(successorId, spec -> {
            Map<String, String> labels = NodeLabels.merge(former.node().labels(), Map.of());
            labels.putAll(new JsonView(spec).texts("Labels"));
            spec.put("Labels", labels);
        });
        if (former.isRemovable()) {
            requireNoVolumes(former.node());
            hosts.manager().removeNode(former.node().id());
        }
    }

    private static String listenAddress(String address) {
        return address.contains(":") ? AddressPlanner.withPort("::", 2377) : "0.0.0.0:2377";
    }

    private void demote(String id) throws IOException {
        hosts.manager().updateNode(id, spec -> spec.put("Role", "worker"));
        await(id, node -> !node.raftMember(), "is still in the Raft group");
    }

    private void remove(ClusterNode node) throws IOException {
        requireNoVolumes(node);
        if (node.manager() || node.raftMember()) {
            progress.status(node.hostname(), "demoting");
            demote(node.id());
        }
        if (node.ready()) {
            progress.status(node.hostname(), "draining");
            hosts.manager().updateNode(node.id(), spec -> spec.put("Availability", "drain"));
            String tasks = "/tasks?filters=" + ApiRequest.encode(JsonText.indented(Map.of("node", List.of(node.id()))));
            HostTasks.await(
                    DRAIN_TIMEOUT,
                    () -> hosts.manager().node(node.id()).ready()
                                    && hosts.manager().api().get(tasks).list().stream()
                                            .anyMatch(task ->
                                                    task.text("Status", "State").equals("running"))
                            ? "node " + node.hostname() + " still runs tasks"
                            : "");
        }
        hosts.manager().removeNode(node.id());
        progress.status(node.hostname(), "removed from the cluster; its software and data stay");
    }

    private void requireNoVolumes(ClusterNode node) throws IOException {
        List<String> owned = hosts.manager().pinnedVolumes().getOrDefault(node.id(), List.of());
        if (!owned.isEmpty()) {
            throw new IOException(node.removalProblem(owned));
        }
    }

    private void await(String id, Predicate<ClusterNode> condition, String otherwise) throws IOException {
        HostTasks.await(timeout, () -> {
            ClusterNode node = hosts.manager().node(id);
            return condition.test(node) ? "" : "node " + node.hostname() + " " + otherwise;
        });
    }
}
