package io.skep.provision.apply;

import io.skep.provision.host.HostDriver;
import io.skep.provision.host.SkepHost;
import io.skep.provision.plan.ClusterNode;
import io.skep.provision.plan.HostPlan;
import io.skep.provision.plan.HostStep;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;

/**
 * Upgrades and reconfigures the nodes of a running cluster, one at a time: the managers with the leader last, then the
 * workers. The first node that does not come back ends the run, after its rollback.
 */
final class RollingRestart {

    private final ClusterHosts hosts;
    private final ClusterCertificates certificates;
    private final ProvisionProgress progress;
    private final Duration timeout;
    private String unlockKey = "";

    RollingRestart(ClusterHosts hosts, ClusterCertificates certificates, ProvisionProgress progress, Duration timeout) {
        this.hosts = hosts;
        this.certificates = certificates;
        this.progress = progress;
        this.timeout = timeout;
    }

    /** Restarts the nodes that need it. {@code all} are the hosts of the cluster, with their packages uploaded. */
    void run(List<HostPlan> all) throws IOException {
        List<HostPlan> left = new ArrayList<>(
                all.stream().filter(RollingRestart::needsRestart).toList());
        unlockKey = hosts.manager().api().get("/swarm/unlockkey").text("UnlockKey");
        hosts.manager().raiseHeartbeat();
        try {
            while (!left.isEmpty()) {
                HostPlan next = next(left, hosts.manager().nodes());
                left.remove(next);
                all.stream()
                        .filter(other -> !other.equals(next)
                                && other.host().isManager()
                                && other.node() != null
                                && other.node().reachable())
                        .findFirst()
                        .ifPresent(other -> hosts.useManager(other.host()));
                try {
                    restart(next);
                } catch (IOException e) {
                    progress.status(next.host().name(), "failed");
                    throw new IOException(
                            next.host().name() + ": " + e.getMessage() + "; the remaining nodes were not restarted", e);
                }
            }
        } catch (IOException e) {
            try {
                hosts.manager().restoreHeartbeat();
            } catch (IOException _) {
                // The next run restores it.
            }
            throw e;
        }
        hosts.manager().restoreHeartbeat();
    }

    static boolean needsRestart(HostPlan host) {
        return host.node() != null && (host.has(HostStep.UPGRADE) || host.has(HostStep.CONFIGURE));
    }

    /** Picks the host to restart next: unreachable managers first, then followers, the leader, and the workers. */
    static HostPlan next(List<HostPlan> left, List<ClusterNode> nodes) {
        return left.stream()
                .min(Comparator.comparingInt(host -> rank(host, nodes)))
                .orElseThrow();
    }

    private static int rank(HostPlan host, List<ClusterNode> nodes) {
        return nodes.stream()
                .filter(node -> node.id().equals(host.facts().nodeId()) && node.raftMember())
                .mapToInt(node -> !node.reachable() ? 0 : node.leader() ? 2 : 1)
                .findFirst()
                .orElse(3);
    }

    private void restart(HostPlan host) throws IOException {
        HostDriver driver = hosts.driver(host.host());
        String name = host.host().name();
        // The upgrade comes first, because the old version may not know the new settings.
        if (host.has(HostStep.UPGRADE) && driver instanceof SkepHost skep) {
            awaitSpareManager(host);
            progress.status(name, "upgrading");
            try {
                skep.install(Objects.requireNonNull(host.skepPackage()), host.dependencies());
                awaitHealthy(host);
            } catch (IOException e) {
                progress.status(name, "rolling back");
                try {
                    skep.rollBack();
                    awaitHealthy(host);
                } catch (IOException again) {
                    throw new IOException(
                            "the upgrade failed (" + e.getMessage() + "), and so did the rollback: "
                                    + again.getMessage(),
                            again);
                }
                throw new IOException("the upgrade failed and was rolled back: " + e.getMessage(), e);
            }
            skep.commit();
            progress.status(name, "upgraded");
        }
        if (host.has(HostStep.CONFIGURE)) {
            awaitSpareManager(host);
            progress.status(name, "restarting with the new configuration");
            try {
                driver.configure(host.facts(), certificates.files(host), true);
            } catch (IOException e) {
                try {
                    awaitHealthy(host);
                } catch (IOException again) {
                    e.addSuppressed(again);
                }
                throw e;
            }
            awaitHealthy(host);
            progress.status(name, "restarted");
        }
    }

    /**
     * Waits until the other managers have a quorum without this one. With one or two managers that is impossible, so
     * the others only need to be reachable.
     */
    private void awaitSpareManager(HostPlan host) throws IOException {
        HostTasks.await(
                timeout,
                () -> RestartChecks.quorumProblem(
                        host.facts().nodeId(), hosts.manager().nodes()));
    }

    private void awaitHealthy(HostPlan host) throws IOException {
        new RestartChecks(hosts, unlockKey, timeout)
                .awaitHealthy(host.host(), host.facts().nodeId());
    }
}
