package io.skep.manager.runner;

import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.LeaderJob;
import io.skep.common.LeaderRunner;
import io.skep.common.NodeCondition;
import io.skep.common.label.SkepLabel;
import io.skep.control.model.CommandException;
import io.skep.manager.ClusterAccess;
import io.skep.store.Kind;
import io.skep.wire.Cluster;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests how the host treats each kind of {@link LeaderJob}. */
@Timeout(60)
final class RunnerHostTest {
    private static final Duration RETRY = ofSeconds(20);

    private final RunnerTestContext context = new RunnerTestContext();
    private final FakeManager manager = context.manager;
    private final Scripted runner = new Scripted("test");
    private final AtomicInteger runs = new AtomicInteger();

    private static final class Scripted implements LeaderRunner<ClusterAccess> {
        private final String purpose;
        Function<ClusterAccess, List<LeaderJob>> jobs = _ -> List.of();
        Duration period = Duration.ZERO;
        boolean onFollowers;
        int listings;
        int stops;

        Scripted(String purpose) {
            this.purpose = purpose;
        }

        void list(LeaderJob... wanted) {
            jobs = _ -> List.of(wanted);
        }

        @Override
        public String purpose() {
            return purpose;
        }

        @Override
        public List<LeaderJob> jobs(ClusterAccess cluster) {
            listings++;
            return jobs.apply(cluster);
        }

        @Override
        public void stopped() {
            stops++;
        }

        @Override
        public Duration period() {
            return period;
        }

        @Override
        public boolean runsOnFollowers() {
            return onFollowers;
        }
    }

    @BeforeEach
    void addRunner() {
        context.host.add(runner);
    }

    @AfterEach
    void stop() throws InterruptedException {
        context.stop();
    }

    @Test
    void jobsRunOnlyWhileThisManagerLeads() throws InterruptedException {
        runner.list(hanging("a"), LeaderJob.once("b", RETRY, _ -> manager.hang()));
        manager.follow();
        context.run(ofSeconds(3));
        assertThat(runner.listings).isZero();

        manager.lead();
        context.run(ofSeconds(3));
        assertThat(manager.threads()).containsExactly("a", "b");
        assertThat(runs).hasValue(1);

        manager.follow();
        context.run(ofSeconds(3));
        assertThat(manager.threads()).isEmpty();
        assertThat(runner.stops).isOne();

        manager.lead();
        context.tick();
        assertThat(manager.threads()).containsExactly("a", "b");
    }

    @Test
    void aLeaderThatReplaysItsLogRunsNoJob() throws InterruptedException {
        runner.list(hanging("a"));
        manager.setCatchingUp(true);
        context.run(ofSeconds(3));
        assertThat(runner.listings).isZero();

        manager.setCatchingUp(false);
        context.tick();
        assertThat(manager.threads()).containsExactly("a");
    }

    @Test
    void aRunnerForFollowersStopsOnlyWithTheManager() throws InterruptedException {
        runner.onFollowers = true;
        runner.list(hanging("a"));
        context.tick();
        manager.loseQuorum();
        context.tick();
        assertThat(manager.threads()).containsExactly("a");
        assertThat(runs).hasValue(1);

        context.host.check(null);
        manager.settle();
        assertThat(manager.threads()).isEmpty();
    }

    @Test
    void aShutdownPausesAllRunnersUnlessTheQuorumStaysAway() throws InterruptedException {
        runner.onFollowers = true;
        runner.list(hanging("a"));
        Cluster.Builder cluster = Cluster.newBuilder().setId("cluster");
        cluster.getSpecBuilder().getAnnotationsBuilder().putLabels(SkepLabel.CLUSTER_SHUTDOWN.key(), "off 1");
        manager.change(transaction -> transaction.put(Kind.CLUSTER, cluster.build()));
        context.run(Duration.ofMinutes(5));
        manager.loseQuorum();
        context.run(Duration.ofMinutes(9));
        assertThat(runner.listings).isZero();

        context.run(Duration.ofMinutes(2));
        assertThat(manager.threads()).containsExactly("a");
    }

    @Test
    void jobsMoveToAManagerThatReplacesTheirs() throws InterruptedException {
        List<ClusterAccess> served = new CopyOnWriteArrayList<>();
        runner.jobs = cluster -> List.of(LeaderJob.loop("a", RETRY, _ -> {
            served.add(cluster);
            manager.hang();
        }));
        context.tick();
        FakeManager successor = new FakeManager();
        for (int i = 0; i < 3; i++) {
            context.host.check(successor);
            manager.settle();
        }
        assertThat(served).containsExactly(manager, successor);
        assertThat(manager.threads()).hasSize(1);
        assertThat(runner.stops).isOne();
    }

    @Test
    void aClosedHostStartsNothing() throws InterruptedException {
        runner.list(hanging("a"));
        context.tick();
        context.stop();
        context.run(ofSeconds(2));
        assertThat(manager.threads()).isEmpty();
    }

    @Test
    void anUnlistedLoopIsInterruptedButASingleRunCompletes() throws InterruptedException {
        runner.list(hanging("loop"), LeaderJob.once("once", RETRY, _ -> sleep(ofSeconds(10))));
        context.tick();
        runner.list();
        context.run(ofSeconds(9));
        assertThat(manager.threads()).containsExactly("once");
        context.tick();
        assertThat(manager.threads()).isEmpty();
    }

    @Test
    void aJobThatIgnoresAnInterruptGetsAnotherAndNoSuccessorMeanwhile() throws InterruptedException {
        runner.list(LeaderJob.loop("a", RETRY, _ -> {
            int run = runs.incrementAndGet();
            for (int ignored = 0; run == 1 && ignored < 2; ignored++) {
                try {
                    manager.hang();
                } catch (InterruptedException _) {
                    // As a careless library would.
                }
            }
            manager.hang();
        }));
        context.tick();
        manager.follow();
        context.tick();
        manager.lead();
        context.tick();
        assertThat(runs).hasValue(1);
        context.run(ofSeconds(2));
        assertThat(runs).hasValue(2);
        assertThat(manager.threads()).hasSize(1);
    }

    @Test
    void aFailedJobIsRetriedAfterItsDelay() throws InterruptedException {
        runner.list(failing(new CommandException(CommandException.Code.UNKNOWN, "broken")));
        context.run(RETRY);
        assertThat(runs).hasValue(1);
        context.tick();
        assertThat(runs).hasValue(2);
    }

    @Test
    void aJobThatKeepsFailingIsOneConditionUntilItHasRecovered() throws InterruptedException {
        List<NodeCondition> changes = new ArrayList<>();
        var _ = context.conditions.listen((raised, _) -> changes.addAll(raised));
        runner.list(LeaderJob.loop("a", RETRY, _ -> {
            throw new NoClassDefFoundError("attempt " + runs.incrementAndGet());
        }));
        context.run(ofMinutes(1));
        assertThat(context.failing()).isEmpty();
        context.run(ofMinutes(1));
        assertThat(context.failing()).containsExactly("test");

        runner.list(hanging("a"));
        context.run(ofMinutes(4));
        assertThat(context.failing()).containsExactly("test");
        context.run(ofMinutes(1));
        assertThat(context.failing()).isEmpty();
        assertThat(changes)
                .extracting(NodeCondition::message)
                .containsExactly("this manager's attempts to test keep failing");
    }

    @Test
    void theConditionEndsWithTheJobOrTheLeadership() throws InterruptedException {
        for (Runnable end : List.<Runnable>of(runner::list, manager::follow)) {
            runner.list(failing(new CommandException(CommandException.Code.UNKNOWN, "broken")));
            context.run(ofSeconds(65));
            assertThat(context.failing()).containsExactly("test");
            end.run();
            context.tick();
            assertThat(context.failing()).isEmpty();
        }
    }

    @Test
    void aMissingLeaderIsNoCondition() throws InterruptedException {
        runner.list(failing(new CommandException(CommandException.Code.UNAVAILABLE, "no leader")));
        context.run(ofMinutes(2));
        assertThat(runs).hasValue(6);
        assertThat(context.failing()).isEmpty();
    }

    @Test
    void failuresThatAJobRetriesItselfCountUnlessTheyAreRare() throws InterruptedException {
        runner.list(reporting("rare", ofMinutes(5)));
        context.run(ofMinutes(11));
        assertThat(context.failing()).isEmpty();

        runner.list(reporting("frequent", ofMinutes(2)));
        context.run(ofMinutes(4));
        assertThat(context.failing()).isEmpty();
        context.tick();
        assertThat(context.failing()).containsExactly("test");
    }

    @Test
    void aRunnerThatThrowsIsReportedAndDelaysNoOther() throws InterruptedException {
        runner.period = RETRY;
        runner.jobs = _ -> {
            throw new IllegalStateException("broken");
        };
        Scripted other = new Scripted("other");
        other.list(hanging("a"));
        context.host.add(other);
        context.tick();
        assertThat(manager.threads()).containsExactly("a");
        context.run(ofMinutes(1));
        assertThat(context.failing()).containsExactly("test");
    }

    @Test
    void aRunnerIsAskedOncePerPeriodButStoppedAtOnce() throws InterruptedException {
        runner.period = ofSeconds(10);
        runner.list(hanging("a"));
        context.run(ofSeconds(21));
        assertThat(runner.listings).isEqualTo(3);
        manager.follow();
        context.tick();
        assertThat(manager.threads()).isEmpty();
    }

    private LeaderJob hanging(String name) {
        return LeaderJob.loop(name, RETRY, _ -> {
            runs.incrementAndGet();
            manager.hang();
        });
    }

    private LeaderJob failing(RuntimeException failure) {
        return LeaderJob.loop("a", RETRY, _ -> {
            runs.incrementAndGet();
            throw failure;
        });
    }

    private LeaderJob reporting(String name, Duration interval) {
        return LeaderJob.loop(name, RETRY, failures -> {
            while (true) {
                failures.report("a step failed", new CommandException(CommandException.Code.UNKNOWN, "broken"));
                sleep(interval);
            }
        });
    }

    private void sleep(Duration time) throws InterruptedException {
        var _ = manager.awaitLocalState(_ -> false, time);
    }
}
