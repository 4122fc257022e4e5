package io.skep.provision.apply;

import io.skep.apitypes.proxy.HttpsProxyRoutes;
import io.skep.apitypes.proxy.ProxyDetails;
import io.skep.common.label.SkepLabel;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.provision.apply.ProofReport.Check;
import io.skep.provision.plan.ClusterNode;
import io.skep.provision.plan.HostPlan;
import io.skep.provision.plan.Observation;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * Tests a cluster with one task on each node. {@code apply} sends one request per node, and {@code skep cluster test}
 * runs all checks of {@link NodeProof} and {@link FailoverProof}. An instance serves one run.
 */
public final class ClusterProof {
    private final ClusterHosts hosts;
    private final ProvisionProgress progress;
    private final ProofWaiter waiter;
    private final ProbeServices services;
    private final ProofReport report = new ProofReport();

    public ClusterProof(ClusterHosts hosts, ProvisionProgress progress, Duration timeout) {
        this.hosts = hosts;
        this.progress = progress;
        this.waiter = new ProofWaiter(timeout);
        this.services = new ProbeServices(hosts, waiter);
    }

    /** Makes the run on another thread clean up and throw {@link InterruptedIOException}. */
    public void cancel() {
        waiter.cancel();
    }

    /**
     * Tests the Linux hosts as a ring, and leaves out those that fail. A host connects to the next node's published
     * port at its own address (the routing mesh), and the task there asks the task after it by name (DNS and the
     * overlay network).
     */
    void run(List<HostPlan> plans) throws IOException {
        List<ProbeHost> all = plans.stream()
                .map(plan -> new ProbeHost(plan.host(), plan.facts(), plan.address(), hosts.driver(plan.host())))
                .toList();
        try {
            List<ProbeTask> ring = start(all, "", _ -> {});
            fail(Check.OVERLAY, ProbeTask::node, HostTasks.parallel(ring, task -> checkRing(ring, task)));
        } finally {
            cleanUp(List.of());
        }
        for (ProofReport.Result result : report.results()) {
            if (result.outcome() == ProofReport.Outcome.FAILED) {
                all.stream()
                        .filter(host -> host.name().equals(result.subject()))
                        .forEach(host -> hosts.leaveOut(host.host(), result.message()));
            }
        }
    }

    private void checkRing(List<ProbeTask> ring, ProbeTask task) throws IOException {
        String name = task.node().name();
        ProbeTask next = ring.get((ring.indexOf(task) + 1) % ring.size());
        ProbeTask last = ring.get((ring.indexOf(task) + 2) % ring.size());
        progress.status(name, "testing the routing mesh and the overlay network");
        var _ = waiter.retry(() -> next.fetch(task.entry(), last, 0));
        if (task.hasLocalMesh()) {
            progress.status(name, "ready: runs tasks; overlay network and routing mesh work");
        } else {
            progress.status(name, "ready: runs tasks; overlay network works; routing mesh only through other nodes");
            progress.note("warning: the kernel of " + name + " has no IPVS (module ip_vs), so Docker there"
                    + " serves neither published ports nor virtual IPs");
        }
    }

    /**
     * Runs all checks on all hosts.
     *
     * @param windowsImage an image with Windows PowerShell; empty to skip Windows hosts
     */
    public ProofReport test(Observation observed, String windowsImage, boolean failover) throws IOException {
        List<ProbeHost> all = readyHosts(observed);
        try {
            ProxyDetails proxy = hosts.manager().api().call(HttpsProxyRoutes.STATUS.at());
            List<ProbeTask> tasks = start(all, windowsImage, spec -> {
                spec.addVolume(Map.of(SkepLabel.VOLUME, "ephemeral"));
                NodeProof.routeName(proxy, spec.name()).ifPresent(spec::addRoute);
            });
            ProofWaiter.require(!tasks.isEmpty(), "no node runs a test task; see skep status");
            checkNodes(tasks, proxy);
            if (failover) {
                new FailoverProof(hosts, services, waiter, report, progress, all, tasks).run();
            }
        } catch (IOException e) {
            report.fail(ProofReport.CLUSTER, Check.TASK, String.valueOf(e.getMessage()));
        } finally {
            if (observed.cluster() != null) {
                finish(all);
            }
        }
        waiter.checkCanceled();
        return report;
    }

    private List<ProbeHost> readyHosts(Observation observed) {
        observed.failed()
                .forEach((host, reason) ->
                        report.fail(host.name(), Check.TASK, "failed to examine it over ssh: " + reason));
        List<ProbeHost> ready = new ArrayList<>();
        List<ClusterNode> others = new ArrayList<>(
                observed.cluster() == null ? List.of() : observed.cluster().nodes());
        observed.hosts().forEach((host, facts) -> {
            ClusterNode node = observed.node(facts);
            others.removeIf(other -> other.equals(node)
                    || (node == null && other.hostname().equals(facts.machine().hostname())));
            if (node == null || facts.swarm() == null) {
                report.fail(host.name(), Check.TASK, "the host is not a running node; see skep cluster status");
            } else {
                ready.add(new ProbeHost(host, facts, facts.swarm().address(), hosts.driver(host)));
            }
        });
        if (observed.failed().isEmpty()) {
            others.forEach(node -> report.skip(node.hostname(), Check.TASK, "the node is not in the cluster file"));
        }
        return ready;
    }

    /** Returns the tasks that have started, in the order of the hosts. */
    private List<ProbeTask> start(List<ProbeHost> all, String windowsImage, Consumer<ProbeSpec> extras)
            throws IOException {
        if (services.hasLeftovers()) {
            progress.status(ProofReport.CLUSTER, "removing the objects of an interrupted test");
            hosts.manager().restoreHeartbeat();
            cleanUp(all);
        }
        Map<ProbeHost, String> images = new ConcurrentHashMap<>();
        fail(
                Check.TASK,
                host -> host,
                HostTasks.parallel(
                        all, host -> prepare(host, windowsImage).ifPresent(image -> images.put(host, image))));
        List<ProbeHost> tested = all.stream().filter(images::containsKey).toList();
        if (tested.isEmpty()) {
            return List.of();
        }
        ProbeHost gateway = tested.stream()
                .filter(host -> host.host().runsSkep())
                .findFirst()
                .orElse(tested.getFirst());
        services.createNetwork();
        for (ProbeHost host : tested) {
            ProbeSpec spec = services.spec(all.indexOf(host), Objects.requireNonNull(images.get(host)), host);
            extras.accept(spec);
            services.create(spec, List.of("node.id==" + host.facts().nodeId()));
        }
        Map<Integer, ProbeTask> tasks = new ConcurrentSkipListMap<>();
        fail(Check.TASK, host -> host, HostTasks.parallel(tested, host -> {
            ProbeTask task = services.awaitTask(all.indexOf(host), List.of(host), gateway);
            tasks.put(task.index(), task);
            report.pass(host.name(), Check.TASK);
        }));
        return List.copyOf(tasks.values());
    }

    /** Waits until a node is ready, and returns the image of its task, unless it gets none. */
    private Optional<String> prepare(ProbeHost host, String windowsImage) throws IOException {
        String id = host.facts().nodeId();
        waiter.await(() -> !id.isEmpty() && hosts.manager().node(id).isHealthy()
                ? ""
                : "the node is not ready; see skep why "
                        + host.facts().machine().hostname());
        boolean active = runsContainers(host) && hosts.manager().node(id).active();
        if (!active || (host.isWindows() && windowsImage.isEmpty())) {
            progress.status(host.name(), "ready; not tested, as it runs no Linux tasks");
            report.skip(
                    host.name(),
                    Check.TASK,
                    active
                            ? "needs --windows-image"
                            : runsContainers(host) ? "the node is drained or paused" : "the node runs no containers");
            return Optional.empty();
        }
        progress.status(host.name(), "starting a test task");
        ApiClient api = host.driver().api();
        if (!host.isWindows()) {
            return Optional.of(ProbeImage.load(api, ProbeImage.architecture(api)));
        }
        // By ID if the host has it, so that the owner's tag is not pulled again.
        String local =
                api.find("/images/" + ApiRequest.encode(windowsImage) + "/json").text("Id");
        return Optional.of(local.isEmpty() ? windowsImage : local);
    }

    private static boolean runsContainers(ProbeHost host) {
        return !"none".equals(host.facts().daemon().setting("engine"));
    }

    private void checkNodes(List<ProbeTask> tasks, ProxyDetails proxy) throws IOException {
        Map<ProbeTask, NodeProof> responding = new ConcurrentHashMap<>();
        fail(Check.TASK, ProbeTask::node, HostTasks.parallel(tasks, task -> {
            progress.status(task.node().name(), "testing ports, names, the overlay network, a volume and the proxy");
            NodeProof node = new NodeProof(task, tasks, waiter, report);
            if (node.checkPorts()) {
                responding.put(task, node);
                node.checkNetwork();
                node.checkVolume();
            }
            node.checkProxy(
                    proxy,
                    () -> hosts.manager().api().call(HttpsProxyRoutes.CA.at()).certificate());
            progress.status(task.node().name(), "tested");
        }));
        progress.status(ProofReport.CLUSTER, "measuring the links");
        for (int round = 0; round < 2 * tasks.size(); round++) {
            Map<ProbeTask, ProbeTask> sources = pairs(tasks, round);
            fail(Check.OVERLAY, ProbeTask::node, HostTasks.parallel(sources.keySet(), task -> {
                NodeProof node = responding.get(task);
                if (node != null) {
                    node.measureLink(Objects.requireNonNull(sources.get(task)));
                }
            }));
        }
    }

    /** Returns pairs that share no item. Twice as many rounds as items give each ordered pair once. */
    private static <T> Map<T, T> pairs(List<T> items, int round) {
        Map<T, T> pairs = new LinkedHashMap<>();
        for (int i = 0; i < items.size(); i++) {
            int other = Math.floorMod(round - i, items.size());
            if (round < items.size() ? i < other : i > other) {
                pairs.put(items.get(i), items.get(other));
            }
        }
        return pairs;
    }

    private void finish(List<ProbeHost> all) {
        progress.status(ProofReport.CLUSTER, "removing the test objects");
        try {
            cleanUp(all);
        } catch (IOException e) {
            String problem = "failed to remove the test objects: " + e.getMessage() + "; the next run removes them";
            progress.note("warning: " + problem);
            report.fail(ProofReport.CLUSTER, Check.CLEANUP, problem);
        }
    }

    private void cleanUp(List<ProbeHost> withVolumes) throws IOException {
        services.removeAll(withVolumes.stream()
                        .filter(host -> runsContainers(host) && host.facts().swarm() != null)
                        .toList())
                .forEach((host, reason) -> progress.note("warning: " + host.name() + " may still have a test volume: "
                        + reason + "; the next skep cluster test removes it"));
    }

    private <T> void fail(Check check, Function<T, ProbeHost> host, Map<T, String> failures)
            throws InterruptedIOException {
        waiter.checkCanceled();
        failures.forEach((item, reason) -> report.fail(host.apply(item).name(), check, reason));
    }
}
