package io.skep.provision.apply;

import io.skep.apitypes.balance.BalanceRoutes;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.http.ApiStatusException;
import io.skep.http.PendingSettings;
import io.skep.provision.apply.RebootJournal.Turn;
import io.skep.provision.host.LinuxHost;
import io.skep.provision.host.RunningContainer;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.plan.ClusterNode;
import io.skep.provision.plan.Observation;
import io.skep.provision.ssh.RootShell;
import io.skep.provision.ssh.ThisHost;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Reboots hosts one at a time: the workers first, then the leader, and the one on which the command runs last. A node
 * is paused, not drained, so its volumes stay. Its daemon stops the tasks and hands over the floating address, as at
 * any shutdown. The first failure ends the run, and the next run continues from the {@link RebootJournal}.
 */
public final class RollingReboot {
    /** ufw's rate limit blocks the sixth ssh connection within 30 s. */
    private static final Duration LOGIN_PERIOD = Duration.ofSeconds(7);

    private final Inventory inventory;
    private final ClusterHosts hosts;
    private final ProvisionProgress progress;
    private final Duration timeout;

    /** Exists while a host reboots. With one or two managers, the journal cannot be read then. */
    private final Path marker;

    private final Map<InventoryHost, String> nodeIds = new LinkedHashMap<>();
    private final Set<String> announced = new HashSet<>();
    private String unlockKey = "";
    private @Nullable InventoryHost ownHost;

    public RollingReboot(
            Inventory inventory,
            ClusterHosts hosts,
            ClusterDirectory directory,
            ProvisionProgress progress,
            Duration timeout) {
        this.inventory = inventory;
        this.hosts = hosts;
        this.progress = progress;
        this.timeout = timeout;
        this.marker = directory.path().resolve("rebooting");
    }

    /**
     * Reboots the named hosts. Without names, it finishes an interrupted run, or else reboots all Linux hosts.
     *
     * @return false if the command's own host is still rebooting
     */
    public boolean run(List<String> names, boolean upgrade, Provisioner.DisruptionNotice notice) throws IOException {
        Observation observed = observe();
        unlockKey = hosts.manager().api().get("/swarm/unlockkey").text("UnlockKey");
        RebootJournal journal = RebootJournal.read(hosts.manager());
        Turn interrupted = journal.turn();
        if (interrupted != null) {
            progress.note("Finishing the interrupted reboot of " + interrupted.host() + ".");
            finishTurn(journal, interrupted);
            observed = observe();
        }
        RebootSelection selection = new RebootSelection(inventory.hosts(), observed);
        journal = journal.withoutTurn().forCommand(selection.resolve(names), selection.all(), upgrade);
        if (names.isEmpty()) {
            selection.warnings().forEach(warning -> progress.note("warning: " + warning));
        }
        if ((interrupted == null || !journal.pending().isEmpty())
                && journal.pending().size() < journal.hosts().size()) {
            progress.note("Continuing an unfinished run; hosts left: "
                    + journal.pending().size() + " of " + journal.hosts().size() + ".");
        }
        List<InventoryHost> left = new ArrayList<>(selection.checked(journal.pending()));
        findOwnHost(left);
        announce(left, journal.upgrade(), notice);
        journal.write(hosts.manager());
        while (!left.isEmpty()) {
            sort(left);
            InventoryHost host = left.removeFirst();
            Turn turn = prepare(host, journal.upgrade());
            if (host.equals(ownHost)) {
                rebootOwnHost(host, turn);
                return false;
            }
            journal = journal.starting(turn);
            journal.write(hosts.manager());
            finishTurn(journal, turn);
        }
        RebootJournal.NONE.write(hosts.manager());
        return true;
    }

    private void findOwnHost(List<InventoryHost> chosen) throws IOException {
        for (InventoryHost host : chosen) {
            if (ThisHost.hasBootId(((LinuxHost) hosts.driver(host)).bootId())) {
                ownHost = host;
            }
        }
    }

    /** The command ends with its host, so it leaves nothing to be finished: the node is not paused. */
    private void rebootOwnHost(InventoryHost host, Turn turn) throws IOException {
        RebootJournal.NONE.write(hosts.manager());
        progress.note("Rebooting " + host.name() + ", on which this command runs. Afterwards, "
                + (unlockKey.isEmpty() || !host.isManager() ? "" : "run skep swarm unlock there, and ")
                + "check it with skep status.");
        try {
            ((LinuxHost) hosts.driver(host)).reboot(turn.bootId());
        } catch (RootShell.ConnectionLostException _) {
            // The shutdown may end the connection before the response.
        }
    }

    private Observation observe() throws IOException {
        Observation observed = hosts.observeAgain();
        if (observed.cluster() == null && Files.exists(marker)) {
            progress.status("cluster", "waiting for the managers");
            HostTasks.await(timeout, LOGIN_PERIOD, () -> {
                Observation next = hosts.observeAgain();
                return next.cluster() != null || !locked(next).isEmpty()
                        ? ""
                        : "no manager has a leader; start the managers";
            });
            observed = hosts.observeAgain();
        }
        if (observed.cluster() == null && !locked(observed).isEmpty()) {
            throw new IOException("the cluster has no leader; run skep swarm unlock on "
                    + String.join(", ", locked(observed)) + ", and then this command again");
        }
        nodeIds.clear();
        observed.hosts().forEach((host, facts) -> nodeIds.put(host, facts.nodeId()));
        return observed;
    }

    private static List<String> locked(Observation observed) {
        return observed.hosts().entrySet().stream()
                .filter(host -> host.getValue().swarm() != null
                        && host.getValue().swarm().state().equals("locked"))
                .map(host -> host.getKey().name())
                .toList();
    }

    private void announce(List<InventoryHost> left, boolean upgrade, Provisioner.DisruptionNotice notice)
            throws IOException {
        if (left.isEmpty()) {
            return;
        }
        sort(left);
        progress.note((upgrade ? "Hosts to upgrade and reboot: " : "Hosts to reboot: ")
                + left.stream().map(InventoryHost::name).collect(Collectors.joining(", ")));
        if (!unlockKey.isEmpty()) {
            progress.note(
                    "Autolock is on, and this command unlocks the managers. Have the unlock key at hand in case it is interrupted.");
        }
        List<String> lines = new ArrayList<>();
        for (InventoryHost host : left) {
            lines.addAll(outages(host));
        }
        if (lines.isEmpty()) {
            progress.note("No service will be down.");
        }
        announced.addAll(lines);
        notice.announce(lines);
    }

    private List<String> outages(InventoryHost host) throws IOException {
        List<String> lines = new ArrayList<>(impact().outages(nodeId(host)));
        if (!host.runsSkep()) {
            lines.add("Docker does not drain its tasks at shutdown, so their open requests may fail");
        }
        try {
            for (RunningContainer container :
                    RunningContainer.list(hosts.driver(host).api())) {
                switch (container.afterRestart()) {
                    case STARTED ->
                        lines.add("container " + container.name()
                                + " stops, and starts again only if it has a restart policy");
                    case REMOVED -> lines.add("container " + container.name() + " is deleted (started with --rm)");
                    case REPLACED -> {}
                }
            }
        } catch (ApiStatusException _) {
            // The node has no container engine.
        }
        return lines.stream().map(line -> host.name() + ": " + line).toList();
    }

    private void sort(List<InventoryHost> left) throws IOException {
        Map<String, Integer> ranks = hosts.manager().nodes().stream()
                .collect(Collectors.toMap(ClusterNode::id, node -> node.leader() ? 2 : node.reachable() ? 1 : 0));
        left.sort(Comparator.comparingInt(
                host -> host.equals(ownHost) ? Integer.MAX_VALUE : ranks.getOrDefault(nodeId(host), 0)));
    }

    /** Upgrades a host, and waits until the cluster can spare it. */
    private Turn prepare(InventoryHost host, boolean upgrade) throws IOException {
        String id = nodeId(host);
        try {
            LinuxHost linux = (LinuxHost) hosts.reconnect(host);
            awaitSpare(host, id);
            // Before the upgrade, so that a service which the upgrade breaks ends the run.
            Set<String> known = impact().problems(id).keySet();
            if (impact().needsRebalance(id)) {
                progress.status(host.name(), "rebalancing, because a service has all its replicas here");
                hosts.manager().api().call(BalanceRoutes.START.at());
                awaitSpare(host, id);
            }
            if (upgrade) {
                progress.status(host.name(), "upgrading packages");
                linux.upgradeSystem();
                awaitSpare(host, id);
            }
            linux.requireDrbdInNextKernel();
            for (String line : outages(host)) {
                if (announced.add(line)) {
                    progress.note(line);
                }
            }
            return new Turn(
                    host.name(), id, linux.bootId(), hosts.manager().node(id).active(), known);
        } catch (IOException e) {
            throw failure(host, e);
        }
    }

    private void awaitSpare(InventoryHost host, String id) throws IOException {
        await(host, () -> {
            String quorum = RestartChecks.quorumProblem(id, hosts.manager().nodes());
            return quorum.isEmpty() ? impact().obstacle(id) : quorum;
        });
    }

    /** Takes a host through its reboot, from wherever an earlier run stopped. */
    private void finishTurn(RebootJournal journal, Turn turn) throws IOException {
        List<ClusterNode> nodes = hosts.manager().nodes();
        if (nodes.stream().noneMatch(node -> node.id().equals(turn.nodeId()))) {
            return;
        }
        InventoryHost host = inventory.hosts().stream()
                .filter(each -> each.name().equals(turn.host()) || nodeId(each).equals(turn.nodeId()))
                .findFirst()
                .orElseThrow(() -> new IOException(
                        turn.host() + " is not in the cluster file; add it, or remove its node with skep node rm"));
        nodeIds.keySet().stream()
                .filter(other -> !other.equals(host)
                        && nodes.stream().anyMatch(node -> node.id().equals(nodeId(other)) && node.reachable()))
                .findFirst()
                .ifPresent(hosts::useManager);
        try {
            Files.writeString(marker, host.name());
            reboot(host, turn);
            progress.status(host.name(), "waiting for the node");
            new RestartChecks(hosts, unlockKey, timeout).awaitHealthy(host, turn.nodeId());
            changeAvailability(turn, "pause", "active");
            Files.delete(marker);
            awaitServices(host, journal, turn);
        } catch (IOException e) {
            throw failure(host, e);
        }
        progress.status(host.name(), "rebooted");
    }

    private void reboot(InventoryHost host, Turn turn) throws IOException {
        String lost = "";
        if (hosts.failures().containsKey(host)) {
            progress.status(host.name(), "waiting for the host");
            HostTasks.await(timeout, LOGIN_PERIOD, () -> {
                var _ = hosts.reconnect(host);
                return "";
            });
        }
        LinuxHost linux = (LinuxHost) hosts.driver(host);
        try {
            if (!linux.bootId().equals(turn.bootId())) {
                return;
            }
            // An interrupted run may have made these checks long ago.
            awaitSpare(host, turn.nodeId());
            changeAvailability(turn, "active", "pause");
            linux.reboot(turn.bootId());
        } catch (RootShell.ConnectionLostException e) {
            // The shutdown may end the connection before the response.
            lost = ": " + e.getMessage();
        } catch (IOException e) {
            changeAvailability(turn, "pause", "active");
            throw e;
        }
        progress.status(host.name(), "rebooting");
        String notYet = "the host has not rebooted" + lost;
        HostTasks.await(
                timeout,
                LOGIN_PERIOD,
                () -> ((LinuxHost) hosts.reconnect(host)).bootId().equals(turn.bootId()) ? notYet : "");
    }

    private void changeAvailability(Turn turn, String from, String to) throws IOException {
        if (turn.wasActive()) {
            HostTasks.await(timeout, () -> {
                hosts.manager().updateNode(turn.nodeId(), spec -> spec.replace("Availability", from, to));
                return "";
            });
        }
    }

    /** Ends the turn also if a service stays down, so that the user can choose to go on without it. */
    private void awaitServices(InventoryHost host, RebootJournal journal, Turn turn) throws IOException {
        try {
            await(host, () -> {
                Map<String, String> problems = impact().problems(turn.nodeId());
                problems.keySet().removeAll(turn.knownProblems());
                return problems.isEmpty()
                        ? RebootImpact.volumeObstacle(
                                hosts.manager()
                                        .api()
                                        .call(VolumeRoutes.LIST.at())
                                        .volumes(),
                                turn.nodeId())
                        : problems.values().iterator().next();
            });
            // This node may be the next to hold the floating address.
            PendingSettings.await(hosts.manager().api(), "proxy")
                    .forEach(warning -> progress.note("warning: proxy: " + warning));
        } finally {
            journal.withoutTurn().write(hosts.manager());
        }
    }

    /** Waits, and shows each new reason. */
    private void await(InventoryHost host, HostTasks.Pending pending) throws IOException {
        Set<String> shown = new HashSet<>(Set.of(""));
        HostTasks.await(timeout, Duration.ofSeconds(1), () -> {
            String reason = pending.reason();
            if (shown.add(reason)) {
                progress.status(host.name(), "waiting: " + reason);
            }
            return reason;
        });
    }

    private IOException failure(InventoryHost host, IOException cause) {
        progress.status(host.name(), "failed");
        return new IOException(
                host.name() + ": " + cause.getMessage()
                        + "; no further host was rebooted. Fix that, and continue with: skep cluster reboot",
                cause);
    }

    private RebootImpact impact() throws IOException {
        return new RebootImpact(hosts.manager().api());
    }

    private String nodeId(InventoryHost host) {
        return nodeIds.getOrDefault(host, "");
    }
}
