package io.skep.follow;

import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.control.deployment.follow.FollowTransitions;
import io.skep.control.deployment.follow.FollowedStacks;
import io.skep.control.model.CommandException;
import io.skep.manager.runner.FakeManager;
import io.skep.store.Kind;
import io.skep.wire.Command;
import io.skep.wire.FollowReport;
import io.skep.wire.FollowedStack;
import io.skep.wire.GitDeployment;
import io.skep.wire.GitSource;
import io.skep.wire.StackUpdate;
import io.skep.wire.UpdateFollowedStacks;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Each stack has its own repository. A poll finds {@link #head}, and a deployment lasts a minute. */
@Timeout(60)
final class FollowSchedulerTest implements FollowScheduler.Steps {
    private final FakeManager manager = new FakeManager();
    private final List<String> steps = new CopyOnWriteArrayList<>();
    private final List<String> failures = new CopyOnWriteArrayList<>();
    private final FollowScheduler scheduler =
            new FollowScheduler(manager, this, (what, _) -> failures.add(what), manager::now, manager::newThread);
    private volatile String head = "first";
    private volatile boolean pollsHang;

    @Override
    public void poll(GitSource source, List<FollowedStack> stacks) throws InterruptedException {
        for (FollowedStack stack : stacks) {
            steps.add("poll " + stack.getId());
            if (pollsHang) {
                manager.hang();
            }
            FollowReport report = FollowedStacks.polled(stack, head, "");
            if (report != null) {
                execute(stack.getId(), UpdateFollowedStacks.newBuilder().setReport(report));
            }
        }
    }

    @Override
    public void deploy(FollowedStack stack, GitDeployment deployment) throws InterruptedException {
        steps.add("deploy " + stack.getId() + " " + deployment.getCommit());
        var _ = manager.awaitLocalState(_ -> false, ofMinutes(1));
        UpdateFollowedStacks.Builder change = UpdateFollowedStacks.newBuilder();
        change.getReportBuilder().setRevision(stack.getRevision()).getFinishedBuilder();
        execute(stack.getId(), change);
    }

    @AfterEach
    void unfollowAll() throws InterruptedException {
        manager.localState().followedStacks().values().forEach(stack -> unfollow(stack.getId()));
        run(1);
        assertThat(manager.threads()).isEmpty();
    }

    @Test
    void aStackHasOneStepAtATimeAndDeploysEachCommitOnce() throws InterruptedException {
        follow("shop", "main");
        run(61);
        assertThat(steps).containsExactly("poll shop", "deploy shop first");

        run(1);
        int commands = manager.commands();
        steps.clear();
        run(30);
        assertThat(steps).containsExactly("poll shop", "poll shop", "poll shop");
        assertThat(manager.commands()).isEqualTo(commands);

        head = "second";
        run(11);
        assertThat(steps).endsWith("deploy shop second");
    }

    @Test
    void aPausedStackIsNeitherPolledNorDeployed() throws InterruptedException {
        follow("shop", "main");
        manager.change(transaction -> FollowTransitions.pause(
                transaction, manager.now(), FollowedStacks.require(transaction.state(), "shop")));
        run(30);
        assertThat(steps).isEmpty();

        manager.change(transaction -> FollowTransitions.resume(transaction, "shop"));
        run(2);
        assertThat(steps).containsExactly("poll shop", "deploy shop first");
    }

    @Test
    void atMostFourPollsRun() throws InterruptedException {
        pollsHang = true;
        List.of("a", "b", "c", "d", "e").forEach(name -> follow(name, "main"));
        run(5);
        assertThat(manager.threads()).hasSize(4);
        unfollow(steps.getFirst().replace("poll ", ""));
        run(2);
        assertThat(steps).hasSize(5).doesNotHaveDuplicates();
    }

    @Test
    void atMostTwoDeploymentsRunAndTheOldestIsNext() throws InterruptedException {
        for (String name : List.of("d", "c", "b", "a")) {
            follow(name, "main");
            run(1);
        }
        run(57);
        assertThat(deployments()).containsExactly("deploy d first", "deploy c first");
        run(2);
        assertThat(deployments()).endsWith("deploy b first", "deploy a first");
    }

    @Test
    void newSettingsInterruptADeployment() throws InterruptedException {
        follow("shop", "main");
        run(2);
        follow("shop", "other");
        head = "second";
        run(3);
        assertThat(deployments()).containsExactly("deploy shop first", "deploy shop second");
        assertThat(failures).isEmpty();
    }

    @Test
    void aDeploymentWaitsForAFormerLeadersSafeUpdate() throws InterruptedException {
        follow("shop", "main");
        StackUpdate.Builder update =
                StackUpdate.newBuilder().setId("update").setStack("shop").setPhase(StackUpdate.Phase.PREPARING);
        manager.change(transaction -> transaction.put(Kind.STACK_UPDATE, update.build()));
        run(5);
        assertThat(deployments()).isEmpty();
        manager.change(transaction -> transaction.remove(Kind.STACK_UPDATE, "update"));
        run(1);
        assertThat(deployments()).hasSize(1);
    }

    @Test
    void aFailedStepIsReportedAndRetriedAfterFiveSeconds() throws InterruptedException {
        follow("shop", "main");
        manager.failWrites(new CommandException(CommandException.Code.UNKNOWN, "broken"));
        run(5);
        manager.failWrites(null);
        assertThat(failures).containsExactly("a step of stack shop failed");
        run(2);
        assertThat(steps).containsExactly("poll shop", "poll shop", "deploy shop first");
    }

    private List<String> deployments() {
        return steps.stream().filter(step -> step.startsWith("deploy")).toList();
    }

    private void run(int seconds) throws InterruptedException {
        for (int i = 0; i < seconds; i++) {
            scheduler.reconcile();
            manager.settle();
            manager.advance(ofSeconds(1));
            manager.settle();
        }
    }

    private void follow(String name, String branch) {
        UpdateFollowedStacks.Builder change = UpdateFollowedStacks.newBuilder();
        change.getFollowBuilder()
                .getSettingsBuilder()
                .setIntervalSeconds(10)
                .setSource(GitSource.newBuilder()
                        .setUrl("https://git.test/" + name)
                        .setBranch(branch));
        execute(name, change);
    }

    private void unfollow(String name) {
        manager.change(transaction -> transaction.remove(Kind.FOLLOWED_STACK, name));
    }

    private void execute(String name, UpdateFollowedStacks.Builder change) {
        var _ = manager.execute(Command.newBuilder()
                .setUpdateFollowedStacks(change.setStack(name))
                .build());
    }
}
