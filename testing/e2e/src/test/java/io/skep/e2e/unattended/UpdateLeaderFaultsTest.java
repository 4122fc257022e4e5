package io.skep.e2e.unattended;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.proxy.ProxyLab;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/**
 * The path of {@link UnattendedUpdateTest} on three managers and a worker, with the leader killed in each step.
 *
 * <p>Each phase of an update waits for the worker. Its slow link lets the test see the phase, and its suspended daemon
 * then holds the update there. A phase that passes unseen gets another commit.
 */
@EnabledIfSystemProperty(
        named = "skep.unattended.faults",
        matches = "true",
        disabledReason = "bin/test --long unattended-faults runs it")
class UpdateLeaderFaultsTest {
    private static final List<String> PHASES =
            List.of("waiting", "preparing", "stopping", "copying", "starting", "reverting", "restoring", "restarting");
    private static final int LINK_DELAY_MILLIS = 250;
    private static final int BAD_COMMITS_MAX = 4;

    private final Lab lab = new Lab("unatf");
    private final List<String> remaining = new ArrayList<>(PHASES.subList(1, PHASES.size()));
    private ProxyLab cluster;
    private LabHost worker;

    @BeforeEach
    void form() {
        cluster = new ProxyLab(lab, 3);
        LabHost manager = cluster.manager();
        manager.docker("swarm", "update", "--dispatcher-heartbeat=60s").expect();
        for (LabHost host : lab.hosts()) {
            manager.docker("node", "update", "--availability=drain", host.name())
                    .expect();
        }
        worker = cluster.start(4);
        cluster.swarm().join(worker, "worker");
    }

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void aNewLeaderContinuesEachStep() throws Exception {
        try (OrdersStack stack = new OrdersStack(cluster, worker);
                OwnerInbox inbox = new OwnerInbox(cluster)) {
            stack.follow();
            inbox.subscribe("--delay=30s");
            try (OrderWriter writer = new OrderWriter(stack)) {
                writer.assertNothingLost(1);
                worker.impair(0, LINK_DELAY_MILLIS, 0);
                deployGoodCommit(stack);
                writer.assertNothingLost(2);

                List<String> failed = new ArrayList<>();
                while (!remaining.isEmpty() && failed.size() < BAD_COMMITS_MAX) {
                    failed.add(deployBadCommit(stack, 3 + failed.size()));
                    writer.assertNothingLost(2);
                    inbox.assertOneMessageFor(failed);
                }
                assertThat(remaining).as("phases without a new leader").isEmpty();

                killLeader("the end");
                // Any lasting finding about the stack is sent before this newer one.
                cluster.swarm().createService(cluster.manager(), "unplaceable", "--constraint=node.hostname==none");
                inbox.awaitMessageAbout("unplaceable");
                writer.assertNothingLost(2);
                inbox.assertOneMessageFor(failed);
                assertThat(stack.updatePhases()).as("one update per commit").hasSize(2 + failed.size());
                System.out.println("unattended: " + writer);
            }
        }
    }

    private void deployGoodCommit(OrdersStack stack) throws Exception {
        String commit = stack.push(2, false);
        worker.pause();
        killLeader("the poll");
        Await.untilEquals("the deployment runs", OrdersStack.TIMEOUT, "running", () -> stack.deploymentState(commit));
        killLeader("the deployment");
        worker.resume();
        var _ = killLeaderIn(stack, 2, "starting");
        stack.awaitDeployment(commit, "succeeded");
    }

    private String deployBadCommit(OrdersStack stack, int version) throws Exception {
        String commit = stack.push(version, true);
        for (String phase : PHASES) {
            String migration = phase.equals("starting") ? stack.awaitMigration(version) : "";
            if (remaining.contains(phase) && killLeaderIn(stack, version, phase)) {
                remaining.remove(phase);
            }
            if (!migration.isEmpty()) {
                stack.failMigration(migration);
            }
        }
        stack.awaitDeployment(commit, "failed");
        assertThat(stack.updatePhases()).startsWith("rolled_back");
        return commit;
    }

    /** Returns false if the update to a version had already left the phase. */
    private boolean killLeaderIn(OrdersStack stack, int version, String phase) {
        List<String> earlier = PHASES.subList(0, PHASES.indexOf(phase));
        Await.until(
                "the update reaches the phase " + phase,
                OrdersStack.TIMEOUT,
                () -> {
                    List<String> phases = stack.updatePhases();
                    return phases.size() >= version && !earlier.contains(phases.getFirst());
                },
                stack::diagnostics);
        worker.pause();
        boolean held = stack.updatePhases().getFirst().equals(phase);
        if (held) {
            killLeader("the phase " + phase);
            held = stack.updatePhases().getFirst().equals(phase);
        }
        worker.resume();
        return held;
    }

    private void killLeader(String step) {
        LabSwarm swarm = cluster.swarm();
        LabHost leader = swarm.leader(cluster.manager());
        leader.kill();
        System.out.println("unattended: killed " + leader.name() + " at " + step);
        Await.untilPrints(() -> swarm.otherManager(leader).docker("node", "ls"), "Leader");
        leader.restart();
        Await.untilPrints(() -> leader.docker("node", "ls"), "Leader");
    }
}
