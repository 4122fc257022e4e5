package io.skep.provision.apply;

import static io.skep.provision.apply.ProofWaiter.require;

import io.skep.apitypes.address.AddressRoutes;
import io.skep.apitypes.address.AddressStatus;
import io.skep.apitypes.json.JsonEnums;
import io.skep.apitypes.volume.MoveDetails;
import io.skep.apitypes.volume.ReplicationDetails;
import io.skep.apitypes.volume.VolumeMoveRoutes;
import io.skep.apitypes.volume.VolumeReplicationRoutes;
import io.skep.common.label.SkepLabel;
import io.skep.http.ApiClient;
import io.skep.provision.apply.ProofReport.Check;
import io.skep.provision.host.ReplicationFacts.Drawback;
import io.skep.provision.host.SkepHost;
import io.skep.provision.plan.ClusterNode;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Moves the leader, the floating address and a replicated test volume, under a stream of requests. The first two move
 * because their daemon restarts, which its containers outlive.
 */
final class FailoverProof {
    private static final Duration REQUEST_PERIOD = Duration.ofMillis(20);
    private static final Set<Drawback> WITHOUT_DRBD =
            Set.of(Drawback.NO_MODULE, Drawback.OTHER_MODULE, Drawback.NO_TOOLS);

    @FunctionalInterface
    private interface Action {
        void run() throws IOException;
    }

    private final ClusterHosts hosts;
    private final ProbeServices services;
    private final ProofWaiter waiter;
    private final ProofReport report;
    private final ProvisionProgress progress;
    private final List<ProbeHost> all;
    private final List<ProbeTask> tasks;

    FailoverProof(
            ClusterHosts hosts,
            ProbeServices services,
            ProofWaiter waiter,
            ProofReport report,
            ProvisionProgress progress,
            List<ProbeHost> all,
            List<ProbeTask> tasks) {
        this.hosts = hosts;
        this.services = services;
        this.waiter = waiter;
        this.report = report;
        this.progress = progress;
        this.all = all;
        this.tasks = tasks;
    }

    void run() throws IOException {
        attempt(Check.LEADER, this::moveLeader);
        attempt(Check.ADDRESS, this::moveAddress);
        attempt(Check.REPLICA, this::moveVolume);
    }

    private void attempt(Check check, Action action) throws IOException {
        waiter.checkCanceled();
        if (report.hasFailures()) {
            skip(check, "nothing is moved after a failed check");
            return;
        }
        try {
            action.run();
        } catch (IOException e) {
            waiter.checkCanceled();
            report.fail(ProofReport.CLUSTER, check, String.valueOf(e.getMessage()));
        }
    }

    private void skip(Check check, String reason) {
        report.skip(ProofReport.CLUSTER, check, reason);
    }

    private ApiClient manager() throws IOException {
        return hosts.manager().api();
    }

    private void moveLeader() throws IOException {
        if (hosts.manager().nodes().stream().filter(ClusterNode::raftMember).count() < 3) {
            skip(Check.LEADER, "needs three managers");
            return;
        }
        progress.status(ProofReport.CLUSTER, "moving the leader");
        String service = "/services/" + tasks.getFirst().service();
        restart(Check.LEADER, this::leader, () -> hosts.manager().update(service, _ -> {}));
    }

    private String leader() throws IOException {
        return hosts.manager().nodes().stream()
                .filter(ClusterNode::leader)
                .findFirst()
                .orElseThrow(() -> new IOException("there is no leader; see skep status"))
                .id();
    }

    private void moveAddress() throws IOException {
        AddressStatus status = manager().call(AddressRoutes.STATUS.at());
        String address = status.address();
        if (address.isEmpty() || status.managers().size() < 3) {
            // With two, the restart would take the quorum with it.
            skip(Check.ADDRESS, address.isEmpty() ? "no floating address is set" : "needs three managers");
            return;
        }
        progress.status(ProofReport.CLUSTER, "moving the floating address");
        // A standby is on the address's LAN.
        ProbeHost client = host(waiter.retry(() -> addressManager(AddressStatus.State.STANDBY)));
        restart(
                Check.ADDRESS,
                () -> addressManager(AddressStatus.State.HOLDER),
                () -> tasks.getFirst().ask(client, address, "name"));
    }

    private String addressManager(AddressStatus.State state) throws IOException {
        return manager().call(AddressRoutes.STATUS.at()).managers().stream()
                .filter(each -> each.state() == state)
                .findFirst()
                .orElseThrow(() ->
                        new IOException("the address has no " + JsonEnums.name(state) + "; see skep address status"))
                .id();
    }

    /** Restarts the daemon of the manager that has a role, and waits until it is back, also after a cancellation. */
    private void restart(Check check, ProofWaiter.Attempt<String> holder, Action request) throws IOException {
        String id = waiter.retry(holder);
        ProbeHost host = host(id);
        waiter.await(() -> RestartChecks.quorumProblem(id, hosts.manager().nodes()));
        String obstacle = waiter.retry(() -> new RebootImpact(manager()).obstacle(id));
        if (!obstacle.isEmpty()) {
            skip(check, "skepd is not restarted while " + obstacle);
            return;
        }
        hosts.useManager(all.stream()
                .filter(other -> !other.equals(host)
                        && other.facts().swarm() != null
                        && other.facts().swarm().manager())
                .findFirst()
                .orElseThrow(() -> new IOException("the cluster file has no other manager; add them"))
                .host());
        SkepHost skep = (SkepHost) host.driver();
        RestartChecks checks =
                new RestartChecks(hosts, manager().get("/swarm/unlockkey").text("UnlockKey"), waiter.timeout());
        try {
            hosts.manager().raiseHeartbeat();
            skep.api().close();
            // systemd finishes the restart even if this command is killed.
            time(
                    check,
                    id,
                    holder,
                    request,
                    () -> skep.shell().run("systemctl restart --no-block skepd.service\n", Map.of(), waiter.timeout()));
        } finally {
            try {
                HostTasks.await(
                        waiter.timeout(),
                        () -> skep.shell()
                                        .run(
                                                "systemctl list-jobs --no-legend skepd.service\n",
                                                Map.of(),
                                                waiter.timeout())
                                        .contains("skepd")
                                ? "skepd has not restarted on " + host.name() + "; see journalctl -u skepd there"
                                : "");
                checks.awaitHealthy(host.host(), id);
            } finally {
                HostTasks.await(waiter.timeout(), () -> {
                    hosts.manager().restoreHeartbeat();
                    return "";
                });
            }
        }
    }

    private void moveVolume() throws IOException {
        List<ProbeHost> capable = new ArrayList<>();
        for (ProbeTask task : tasks) {
            if (task.node().driver() instanceof SkepHost skep
                    && Collections.disjoint(
                            skep.observeReplication(task.node().facts().daemon().settings(), "")
                                    .drawbacks(),
                            WITHOUT_DRBD)) {
                capable.add(task.node());
            }
        }
        if (capable.size() < 2) {
            skip(Check.REPLICA, "needs two Skep nodes with DRBD; skep doctor on a host says what it lacks");
            return;
        }
        progress.status(ProofReport.CLUSTER, "replicating a test volume");
        ProbeTask task = startWithReplicatedVolume(capable);
        String volume = task.service();
        String standby = waiter.retry(() -> {
            ReplicationDetails pair = manager().call(VolumeReplicationRoutes.INSPECT.at(volume));
            require(
                    pair.state() == ReplicationDetails.State.IN_SYNC,
                    "the test volume is not in sync: " + pair.message());
            return pair.standbyId();
        });
        var _ = waiter.retry(task::writeVolume);
        progress.status(ProofReport.CLUSTER, "moving the test volume");
        time(
                Check.REPLICA,
                task.node().facts().nodeId(),
                () -> services.runningTask(task.service()).text("NodeID"),
                task::verifyVolume,
                () -> manager()
                        .call(VolumeMoveRoutes.START.at(volume).withBody(new MoveDetails.Request(standby, null))));
        var _ = waiter.retry(task::writeVolume);
    }

    private ProbeTask startWithReplicatedVolume(List<ProbeHost> nodes) throws IOException {
        // The image has no programs, so that of one architecture serves all.
        String architecture = ProbeImage.architecture(nodes.getFirst().driver().api());
        String image = "";
        for (ProbeHost node : nodes) {
            image = ProbeImage.load(node.driver().api(), architecture);
        }
        int index = all.size();
        ProbeSpec spec = services.spec(index, image, nodes.getFirst());
        spec.addVolume(Map.of(SkepLabel.VOLUME, "replicated", SkepLabel.VOLUME_SIZE, "128M", SkepLabel.BACKUP, "off"));
        Set<String> ids = nodes.stream().map(node -> node.facts().nodeId()).collect(Collectors.toSet());
        services.create(
                spec,
                hosts.manager().nodes().stream()
                        .filter(node -> !ids.contains(node.id()))
                        .map(node -> "node.id!=" + node.id())
                        .toList());
        return services.awaitTask(index, nodes, nodes.getFirst());
    }

    /** Starts a move, and repeats a request until it succeeds while another node is the holder. */
    private void time(Check check, String from, ProofWaiter.Attempt<String> holder, Action request, Action move)
            throws IOException {
        waiter.await(() -> {
            request.run();
            return "";
        });
        String stayed = "it has stayed on " + host(from).name() + "; see skep status";
        List<Long> successes = new ArrayList<>(List.of(System.nanoTime()));
        AtomicReference<String> to = new AtomicReference<>(from);
        Action watch = () -> {
            move.run();
            waiter.await(() -> {
                to.set(holder.run());
                return from.equals(to.get()) ? stayed : "";
            });
        };
        // On a thread of its own, so that a slow manager does not count as a pause.
        Action repeat = () -> waiter.retry(waiter.timeout(), REQUEST_PERIOD, () -> {
            boolean moved = !from.equals(to.get());
            request.run();
            successes.add(System.nanoTime());
            require(moved, stayed);
            return true;
        });
        Collection<String> failures =
                HostTasks.parallel(List.of(watch, repeat), Action::run).values();
        require(failures.isEmpty(), failures.stream().findFirst().orElse(""));
        long pause = IntStream.range(1, successes.size())
                .mapToLong(i -> successes.get(i) - successes.get(i - 1))
                .max()
                .orElse(0);
        report.add(new ProofReport.Move(
                check,
                host(from).name(),
                host(Objects.requireNonNull(to.get())).name(),
                Duration.ofNanos(successes.getLast() - successes.getFirst()),
                Duration.ofNanos(pause)));
    }

    private ProbeHost host(String nodeId) throws IOException {
        return all.stream()
                .filter(host -> host.facts().nodeId().equals(nodeId))
                .findFirst()
                .orElseThrow(() -> new IOException("node " + nodeId + " is not in the cluster file; add it"));
    }
}
