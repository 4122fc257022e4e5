package io.skep.provision.apply;

import io.skep.common.label.ShutdownRecord.Phase;
import io.skep.provision.host.HostFacts;
import io.skep.provision.host.LinuxHost;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.plan.AddressPlanner;
import io.skep.provision.plan.ClusterFacts;
import io.skep.provision.plan.ClusterNode;
import io.skep.provision.plan.DaemonSettings;
import io.skep.provision.plan.Observation;
import io.skep.provision.ssh.RootShell;
import io.skep.provision.ssh.ThisHost;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Powers a cluster off: the leader stops the tasks, all hosts write their caches, and then the workers, the managers
 * and the command's own host shut down. A battery may be running out, so a step that fails is only a warning.
 */
public final class ClusterShutdown {

    private static final int PROBE_TIMEOUT_MILLIS = 2000;

    private record Member(InventoryHost host, LinuxHost linux, HostFacts facts, String bootId) {
        boolean isOwn() {
            return ThisHost.hasBootId(bootId);
        }

        /** The file may have edits that were not applied. */
        boolean isManager() {
            return facts.swarm() != null && facts.swarm().manager();
        }
    }

    private final ClusterHosts hosts;
    private final ProvisionProgress progress;
    private final Duration timeout;
    private final List<String> stillOn = new ArrayList<>();

    public ClusterShutdown(ClusterHosts hosts, ProvisionProgress progress, Duration timeout) {
        this.hosts = hosts;
        this.progress = progress;
        this.timeout = timeout;
    }

    /** Fails at the end if a node that was up could not be powered off. */
    public void run(Provisioner.DisruptionNotice notice) throws IOException {
        Observation observed = hosts.observe();
        List<Member> members = members(observed);
        if (members.isEmpty()) {
            throw new IOException("no host of the cluster can be reached, and nothing was stopped");
        }
        ShutdownLease lease = lease(observed.cluster(), members);
        notice.announce(List.of("all apps stop, and these hosts power off: "
                + members.stream().map(member -> member.host().name()).collect(Collectors.joining(", "))));

        List<Member> others = new ArrayList<>(select(members, member -> !member.isOwn()));
        if (lease != null) {
            stopTasks(lease);
        }
        // Replicas and file servers are all still there.
        progress.note("Writing cached data to the disks.");
        HostTasks.parallel(members, member -> member.linux().sync()).forEach(this::warn);
        List<Member> stopping = new ArrayList<>();
        if (lease != null) {
            stopping.addAll(powerOff(select(others, member -> !member.isManager())));
            awaitDisconnected(lease, stopping);
            others.removeIf(member -> !member.isManager());
        }
        stopping.addAll(powerOff(others));
        List<Member> own = select(members, Member::isOwn);
        if (!own.isEmpty()) {
            // A UPS may cut the power as soon as this host is off.
            HostTasks.parallel(stopping, this::awaitOff).forEach(this::warn);
            var _ = powerOff(own);
        }
        if (!stillOn.isEmpty()) {
            throw new IOException("failed to power off " + String.join(", ", stillOn) + "; do that yourself");
        }
    }

    private static List<Member> select(List<Member> members, Predicate<Member> wanted) {
        return members.stream().filter(wanted).toList();
    }

    private List<Member> members(Observation observed) throws IOException {
        Map<InventoryHost, Member> found = new ConcurrentHashMap<>();
        HostTasks.parallel(observed.hosts().entrySet(), host -> {
                    if (!host.getValue().isMember()) {
                        throw new IOException("it is not in the cluster");
                    }
                    if (!(hosts.driver(host.getKey()) instanceof LinuxHost linux)) {
                        throw new IOException("it runs Windows");
                    }
                    found.put(host.getKey(), new Member(host.getKey(), linux, host.getValue(), linux.bootId()));
                })
                .forEach((host, reason) -> hosts.leaveOut(host.getKey(), reason));
        hosts.failures().forEach((host, reason) -> progress.note("warning: skipping " + host.name() + ": " + reason));
        return observed.hosts().keySet().stream()
                .filter(found::containsKey)
                .map(found::get)
                .toList();
    }

    /** Returns null if no leader can stop the tasks. */
    private @Nullable ShutdownLease lease(@Nullable ClusterFacts cluster, List<Member> members) throws IOException {
        if (cluster == null) {
            progress.note(
                    "warning: the cluster has no leader, so the hosts shut down together, and each stops its own containers");
            return null;
        }
        Map<String, String> bootIds = new HashMap<>();
        for (ClusterNode node : cluster.nodes()) {
            List<Member> reached =
                    select(members, member -> member.facts().nodeId().equals(node.id()));
            if (!reached.isEmpty()) {
                bootIds.put(node.id(), reached.getFirst().bootId());
            } else if (node.ready()) {
                bootIds.put(node.id(), "");
                stillOn.add(node.hostname());
            }
        }
        return new ShutdownLease(hosts.manager(), bootIds);
    }

    private void stopTasks(ShutdownLease lease) throws InterruptedIOException {
        progress.note("Stopping the apps.");
        await(() -> {
            lease.hold(Phase.STOPPING);
            return lease.haveTasksStopped() ? "" : "some tasks have not stopped, and stop with their hosts";
        });
        try {
            lease.hold(Phase.OFF);
        } catch (IOException e) {
            progress.note("warning: failed to reach the leader: " + e.getMessage());
        }
    }

    /** Returns those that are shutting down. */
    private List<Member> powerOff(List<Member> members) throws InterruptedIOException {
        members.forEach(member -> progress.note(
                "Powering off " + member.host().name() + (member.isOwn() ? ", on which this command runs." : ".")));
        Map<Member, String> failures = HostTasks.parallel(members, member -> {
            try {
                member.linux().powerOff();
            } catch (RootShell.ConnectionLostException _) {
                // The shutdown may end the connection before the response.
            }
        });
        failures.forEach(this::warn);
        failures.keySet().forEach(member -> stillOn.add(member.host().name()));
        return select(members, member -> !failures.containsKey(member));
    }

    /** A worker needs the leader while it takes its replicas down. */
    private void awaitDisconnected(ShutdownLease lease, List<Member> workers) throws InterruptedIOException {
        List<Member> left = new ArrayList<>(workers);
        if (left.isEmpty()) {
            return;
        }
        await(() -> {
            lease.hold(Phase.OFF);
            List<String> ready = hosts.manager().nodes().stream()
                    .filter(ClusterNode::ready)
                    .map(ClusterNode::id)
                    .toList();
            left.removeIf(worker -> !ready.contains(worker.facts().nodeId()));
            return left.isEmpty() ? "" : left.getFirst().host().name() + " has not shut down";
        });
    }

    private void awaitOff(Member member) throws IOException {
        InetAddress address = InetAddress.getByName(AddressPlanner.advertised(member.host(), member.facts()));
        HostTasks.await(timeout, () -> responds(address) ? "it is still on" : "");
    }

    /** sshd stops long before its host. Behind a firewall, only the API's port responds. */
    private static boolean responds(InetAddress address) {
        try (Socket socket = new Socket()) {
            if (!address.isReachable(PROBE_TIMEOUT_MILLIS)) {
                socket.connect(new InetSocketAddress(address, DaemonSettings.API_PORT), PROBE_TIMEOUT_MILLIS);
            }
            return true;
        } catch (IOException _) {
            return false;
        }
    }

    private void await(HostTasks.Pending pending) throws InterruptedIOException {
        try {
            HostTasks.await(timeout, pending);
        } catch (InterruptedIOException e) {
            throw e;
        } catch (IOException e) {
            progress.note("warning: " + e.getMessage());
        }
    }

    private void warn(Member member, String reason) {
        progress.note("warning: " + member.host().name() + ": " + reason);
    }
}
