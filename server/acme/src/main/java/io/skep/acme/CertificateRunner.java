package io.skep.acme;

import io.skep.common.LeaderJob;
import io.skep.common.LeaderRunner;
import io.skep.control.network.certificate.CertificatePlan;
import io.skep.control.network.certificate.CertificateSources;
import io.skep.control.network.certificate.CertificateStep;
import io.skep.control.network.proxy.RouteTable;
import io.skep.linux.MemoryTurns;
import io.skep.manager.ClusterAccess;
import io.skep.store.ClusterState;
import io.skep.wire.Command;
import io.skep.wire.UpdateProxyCertificates;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.UUID;

/**
 * Executes the {@link CertificatePlan} on the leader while the proxy is on. Orders run concurrently, in a job of their
 * own, so that one that waits delays no other name.
 */
public final class CertificateRunner implements LeaderRunner<ClusterAccess> {
    private static final Duration RETRY_DELAY = Duration.ofSeconds(10);
    private static final Duration STATE_CHECK = Duration.ofMillis(500);

    /** Limits the delay after a clock jump. */
    private static final Duration IDLE_MAX = Duration.ofMinutes(1);

    private final MemoryTurns memory;

    public CertificateRunner(MemoryTurns memory) {
        this.memory = memory;
    }

    @Override
    public String purpose() {
        return "obtain the proxy's certificates";
    }

    @Override
    public List<LeaderJob> jobs(ClusterAccess cluster) {
        ClusterState state = cluster.localState();
        if (!RouteTable.settings(state).getEnabled()) {
            return List.of();
        }
        LeaderJob local = LeaderJob.loop("certificates", RETRY_DELAY, _ -> issueLocally(cluster));
        return CertificateSources.issuers(state).hasAcme()
                ? List.of(local, LeaderJob.loop("acme", RETRY_DELAY, _ -> order(cluster)))
                : List.of(local);
    }

    private static void issueLocally(ClusterAccess cluster) throws InterruptedException {
        while (!Thread.interrupted()) {
            ClusterState state = cluster.read();
            Instant now = cluster.now();
            CertificatePlan plan = new CertificatePlan(state, now);
            UpdateProxyCertificates change = new LocalIssuer(state, now).perform(plan);
            if (change.equals(UpdateProxyCertificates.getDefaultInstance())) {
                awaitWork(cluster, state, plan);
            } else {
                store(cluster, change);
            }
        }
    }

    private void order(ClusterAccess cluster) throws InterruptedException {
        try (AcmeIssuer issuer = new AcmeIssuer(
                memory,
                (step, outcome) -> store(
                        cluster,
                        UpdateProxyCertificates.newBuilder()
                                .addPut(step.completed(outcome, cluster.now()))
                                .build()))) {
            while (!Thread.interrupted()) {
                // A linearizable read: a new leader may not have applied the last order yet.
                ClusterState state = cluster.read();
                CertificatePlan plan = new CertificatePlan(state, cluster.now());
                List<CertificateStep> due =
                        plan.due().filter(CertificateStep::usesAcme).toList();
                if (!due.isEmpty() && issuer.takeTurn()) {
                    // The wait can take minutes, in which names and settings may change.
                    continue;
                }
                if (issuer.start(state, due)) {
                    awaitOutcomeOrWork(cluster, state, plan, issuer);
                } else {
                    awaitWork(cluster, state, plan);
                }
            }
        }
    }

    private static void awaitOutcomeOrWork(
            ClusterAccess cluster, ClusterState state, CertificatePlan plan, AcmeIssuer issuer)
            throws InterruptedException {
        List<?> inputs = CertificatePlan.inputs(state);
        for (Duration left = plan.idleTime(IDLE_MAX); left.isPositive(); left = left.minus(STATE_CHECK)) {
            if (issuer.awaitOutcome(STATE_CHECK)
                    || !CertificatePlan.inputs(cluster.localState()).equals(inputs)) {
                return;
            }
        }
    }

    private static void awaitWork(ClusterAccess cluster, ClusterState state, CertificatePlan plan)
            throws InterruptedException {
        List<?> inputs = CertificatePlan.inputs(state);
        var _ = cluster.awaitLocalState(next -> !CertificatePlan.inputs(next).equals(inputs), plan.idleTime(IDLE_MAX));
    }

    private static void store(ClusterAccess cluster, UpdateProxyCertificates change) {
        var _ = cluster.execute(Command.newBuilder()
                .setRequestId(UUID.randomUUID().toString())
                .setUpdateProxyCertificates(change)
                .build());
    }
}
