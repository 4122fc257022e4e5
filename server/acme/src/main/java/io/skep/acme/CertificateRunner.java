package io.skep.acme;

import io.skep.common.LeaderJob;
import io.skep.control.certificate.CertificatePlan;
import io.skep.control.certificate.CertificateSources;
import io.skep.control.certificate.CertificateStep;
import io.skep.control.model.CommandException;
import io.skep.control.proxy.RouteTable;
import io.skep.manager.ClusterAccess;
import io.skep.store.ClusterState;
import io.skep.wire.CertificateOutcome;
import io.skep.wire.Command;
import io.skep.wire.UpdateProxyCertificates;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.UUID;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Executes the {@link CertificatePlan} on the leader while the proxy is on. Orders run one at a time, on their own
 * thread, so that a slow CA delays no LAN name.
 */
public final class CertificateRunner implements AutoCloseable {
    /** The time between calls of {@link #check}. */
    public static final Duration PERIOD = Duration.ofSeconds(2);

    private static final Logger LOG = LoggerFactory.getLogger(CertificateRunner.class);
    private static final Duration AFTER_INTERRUPTION = Duration.ofSeconds(10);

    /** Limits the delay after a clock jump. */
    private static final Duration IDLE_MAX = Duration.ofMinutes(1);

    private final LeaderJob local = job("certificates");
    private final LeaderJob orders = job("acme");

    private static LeaderJob job(String name) {
        return new LeaderJob(
                name,
                AFTER_INTERRUPTION,
                InstantSource.system(),
                e -> LOG.warn(
                        "{}: interrupted, retrying: {}",
                        name,
                        e.getMessage(),
                        e instanceof CommandException ? null : e));
    }

    /**
     * Starts or stops the work. Does not block.
     *
     * @param cluster null unless this node is a manager
     */
    public void check(@Nullable ClusterAccess cluster, Supplier<String> nodeId) {
        if (cluster == null
                || !RouteTable.settings(cluster.localState()).getEnabled()
                || cluster.members().stream()
                        .noneMatch(member -> member.leader() && member.nodeId().equals(nodeId.get()))) {
            close();
            return;
        }
        local.start(() -> issueLocally(cluster));
        if (CertificateSources.issuers(cluster.localState()).hasAcme()) {
            orders.start(() -> order(cluster));
        } else {
            orders.cancel();
        }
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

    private static void order(ClusterAccess cluster) throws InterruptedException {
        try (AcmeProcess client = new AcmeProcess()) {
            while (!Thread.interrupted()) {
                // A linearizable read: a new leader may not have applied the last order yet.
                ClusterState state = cluster.read();
                CertificatePlan plan = new CertificatePlan(state, cluster.now());
                CertificateStep step =
                        plan.due().filter(CertificateStep::usesAcme).findFirst().orElse(null);
                if (step == null) {
                    client.stop();
                    awaitWork(cluster, state, plan);
                } else {
                    CertificateOutcome outcome = new AcmeIssuer(client).perform(state, step);
                    store(
                            cluster,
                            UpdateProxyCertificates.newBuilder()
                                    .addPut(step.completed(outcome, cluster.now()))
                                    .build());
                }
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

    @Override
    public void close() {
        local.cancel();
        orders.cancel();
    }
}
