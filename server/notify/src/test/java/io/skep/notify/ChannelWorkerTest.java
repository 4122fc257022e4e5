package io.skep.notify;

import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.apitypes.finding.Finding;
import io.skep.common.NodeCondition;
import io.skep.common.Times;
import io.skep.control.model.CommandException;
import io.skep.control.model.Lookups;
import io.skep.control.status.explain.Acknowledgements;
import io.skep.control.status.explain.ObservedApp;
import io.skep.control.status.state.AppStates;
import io.skep.manager.runner.FakeManager;
import io.skep.store.Kind;
import io.skep.wire.Acknowledgement;
import io.skep.wire.BackupOutcome;
import io.skep.wire.ChangeAcknowledgements;
import io.skep.wire.ChannelSettings;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.Node;
import io.skep.wire.NodeConditionReport;
import io.skep.wire.NodeStatus;
import io.skep.wire.Notification;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateNotifications;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

final class ChannelWorkerTest {
    private static final Duration PERIOD = ofSeconds(5);

    private final AppStates states = new AppStates();
    private final FakeManager manager = new FakeManager();
    private final Channels channels = new Channels(manager);
    private ChannelWorker worker = newWorker();

    @BeforeEach
    void addChannel() {
        channels.put("hook", ChannelSettings.Type.WEBHOOK, "first");
    }

    @Test
    void aHealthyClusterCausesNoMessageAndNoWrite() throws InterruptedException {
        putNode(NodeStatus.State.READY);
        int commands = manager.commands();
        run(ofMinutes(10));
        assertThat(channels.attempts).isEmpty();
        assertThat(manager.commands()).isEqualTo(commands);
    }

    @Test
    void aProblemIsAnnouncedOnceAfterTheDelayAndThenResolved() throws InterruptedException {
        putNode(NodeStatus.State.DOWN);
        run(Channels.DELAY);
        assertThat(channels.attempts).isEmpty();
        run(PERIOD);
        assertThat(channels.titles()).singleElement().asString().startsWith("node pi: ");

        // A new leader continues from the cluster state.
        worker = newWorker();
        int commands = manager.commands();
        run(ofMinutes(10));
        assertThat(manager.commands()).isEqualTo(commands);

        putNode(NodeStatus.State.READY);
        run(ofMinutes(1));
        assertThat(channels.attempts)
                .extracting(Notification::getEvent)
                .containsExactly(Notification.Event.PROBLEM, Notification.Event.RESOLVED);
    }

    private void acknowledge(UnaryOperator<Acknowledgement.Builder> edit) {
        Finding finding = ClusterFindings.onLeader(manager.localState(), manager.members(), "", manager.now())
                .getFirst();
        var _ = manager.execute(Command.newBuilder()
                .setChangeAcknowledgements(ChangeAcknowledgements.newBuilder()
                        .addAdd(edit.apply(Acknowledgements.of(finding).toBuilder())))
                .build());
    }

    @Test
    void anAcknowledgedProblemIsAnnouncedWhenItsTimeIsUp() throws InterruptedException {
        putNode(NodeStatus.State.DOWN);
        acknowledge(each -> each.setUntil(Times.of(manager.now().plus(ofMinutes(10)))));
        run(ofMinutes(10));
        assertThat(channels.attempts).isEmpty();

        run(ofMinutes(2));
        assertThat(channels.attempts)
                .map(Notification::getBody)
                .singleElement()
                .asString()
                .endsWith("Code: node_unavailable");
    }

    @Test
    void anAcknowledgedConditionOutlastsARebootButNotItsRepair() throws InterruptedException {
        AcknowledgementRunner runner = new AcknowledgementRunner(() -> "", manager::now);
        Supplier<List<Acknowledgement>> ended =
                () -> runner.ended(manager.localState(), manager.members(), manager.now());
        NodeConditionReport condition = NodeConditionReport.newBuilder()
                .setType(NodeCondition.Type.UNDERVOLTAGE.id())
                .build();
        putNode(NodeStatus.State.READY, condition);
        acknowledge(each -> each);

        putNode(NodeStatus.State.DOWN, condition);
        assertThat(ended.get()).isEmpty();
        run(ofMinutes(5));
        putNode(NodeStatus.State.READY);
        assertThat(ended.get()).isEmpty();
        run(ofMinutes(2));
        assertThat(ended.get()).hasSize(1);
    }

    @Test
    void aRunnerThatKeepsFailingIsAnnounced() throws InterruptedException {
        putNode(
                NodeStatus.State.READY,
                NodeConditionReport.newBuilder()
                        .setType(NodeCondition.Type.BACKGROUND_WORK.id())
                        .setMessage("its attempts keep failing")
                        .build());
        run(ofMinutes(2));
        assertThat(channels.titles()).containsExactly("node pi: its attempts keep failing");
    }

    @Test
    void onlyTheLeaderTracksAndDelivers() throws InterruptedException {
        manager.follow();
        putNode(NodeStatus.State.DOWN);
        channels.post("first");
        channels.post("second");
        run(ofMinutes(2));
        assertThat(channels.attempts).isEmpty();
        assertThat(channels.get("hook").getProblemsList()).isEmpty();

        manager.lead();
        worker.step();
        assertThat(channels.titles()).containsExactly("stack shop: first", "stack shop: second");
        assertThat(channels.get("hook").getOutboxList()).isEmpty();
    }

    @Test
    void aFailedDeliveryBacksOffToTenMinutesAndIsRecordedOnce() throws InterruptedException {
        channels.error = "refused";
        channels.post("news");
        int commands = manager.commands();
        List<Integer> seconds = new ArrayList<>();
        for (int second = 0; second < 2000; second += 5) {
            run(PERIOD);
            if (channels.attempts.size() > seconds.size()) {
                seconds.add(second);
            }
        }
        assertThat(seconds).containsExactly(0, 5, 15, 35, 75, 155, 315, 635, 1235, 1835);
        assertThat(channels.get("hook").getError()).isEqualTo("refused");
        assertThat(manager.commands())
                .as("a channel is not told of its own failure")
                .isEqualTo(commands + 1);

        channels.error = "";
        channels.put("hook", ChannelSettings.Type.WEBHOOK, "corrected");
        worker.step();
        assertThat(channels.get("hook").getOutboxList())
                .as("new settings end the backoff")
                .isEmpty();
    }

    @Test
    void aMessageThatSomeRecipientsGotIsNotRepeatedAndKeepsItsError() throws InterruptedException {
        channels.error = "rejected gone@example.org";
        channels.partial = true;
        channels.post("first");
        channels.post("second");
        manager.failWrites(new CommandException(CommandException.Code.UNAVAILABLE, "no leader"));
        assertThatThrownBy(worker::step).hasMessage("no leader");
        manager.failWrites(null);
        run(ofMinutes(10));
        assertThat(channels.titles()).containsExactly("stack shop: first", "stack shop: second");
        assertThat(channels.get("hook").getOutboxList()).isEmpty();
        assertThat(channels.get("hook").getError()).isEqualTo("rejected gone@example.org");

        channels.error = "";
        channels.post("third");
        worker.step();
        assertThat(channels.get("hook").getError()).isEmpty();
    }

    @Test
    void theFailureOfAnotherChannelIsAnnounced() throws InterruptedException {
        channels.put("other", ChannelSettings.Type.WEBHOOK, "second");
        manager.change(transaction -> transaction.put(
                Kind.NOTIFICATION_CHANNEL,
                channels.get("other").toBuilder().setError("refused").build()));
        run(ofMinutes(2));
        assertThat(channels.titles()).containsExactly("channel other: refused");
    }

    @Test
    void anUnrecordedDeliveryIsRepeatedOnlyByANewLeaderAndWithItsId() throws InterruptedException {
        channels.post("news");
        manager.failWrites(new CommandException(CommandException.Code.UNAVAILABLE, "no leader"));
        for (int i = 0; i < 2; i++) {
            assertThatThrownBy(worker::step).hasMessage("no leader");
        }
        assertThat(channels.attempts).hasSize(1);

        manager.failWrites(null);
        newWorker().step();
        assertThat(channels.attempts).hasSize(2).containsOnly(channels.attempts.getFirst());
        assertThat(channels.get("hook").getOutboxList()).isEmpty();
    }

    @Test
    void aLostQuorumIsAnnouncedWithoutAWrite() throws InterruptedException {
        int commands = manager.commands();
        manager.loseQuorum();
        channels.error = "refused";
        run(Channels.DELAY.plus(PERIOD));
        channels.error = "";
        run(ofMinutes(10));
        assertThat(channels.titles()).hasSize(2).containsOnly("node oak: no quorum: this manager has no leader");
        assertThat(manager.commands()).isEqualTo(commands);
    }

    @Test
    void onlyTheLeaderSendsAHeartbeatEveryMinute() throws InterruptedException {
        channels.put("hook", ChannelSettings.Type.HEARTBEAT, "monitor");
        int commands = manager.commands();
        run(ofMinutes(3));
        assertThat(channels.attempts).hasSize(3);
        manager.follow();
        run(ofMinutes(3));
        manager.loseQuorum();
        run(ofMinutes(3));
        assertThat(channels.attempts).hasSize(3);
        assertThat(manager.commands()).isEqualTo(commands);
    }

    @Test
    void aHeartbeatForBackupsIsSilentUntilTheyAreCurrent() throws InterruptedException {
        channels.put("hook", ChannelSettings.Type.HEARTBEAT, "monitor");
        channels.execute(UpdateNotifications.newBuilder()
                .setChannel("hook")
                .setPut(channels.get("hook").getSettings().toBuilder().setNeedsBackups(true)));
        run(ofMinutes(2));
        assertThat(channels.attempts).isEmpty();

        putStateBackup(BackupOutcome.newBuilder().setSucceededAt(Times.of(manager.now())));
        run(ofMinutes(2));
        assertThat(channels.attempts).hasSize(2);

        putStateBackup(BackupOutcome.newBuilder()
                .setSucceededAt(Times.of(manager.now()))
                .setError("the disk is full"));
        run(ofMinutes(2));
        assertThat(channels.attempts).hasSize(2);
    }

    private void putStateBackup(BackupOutcome.Builder outcome) {
        Cluster.Builder cluster = Lookups.requireCluster(manager.localState()).toBuilder();
        cluster.getBackupsBuilder()
                .setSince(Times.of(manager.now()))
                .putSteps("state", outcome.build())
                .getSettingsBuilder()
                .setIntervalSeconds(86_400);
        manager.change(transaction -> transaction.put(Kind.CLUSTER, cluster.build()));
    }

    @Test
    void aFailingHeartbeatBacksOffToOneMinuteAtMost() throws InterruptedException {
        channels.put("hook", ChannelSettings.Type.HEARTBEAT, "monitor");
        channels.error = "refused";
        run(ofMinutes(30));
        assertThat(channels.get("hook").getError()).isEqualTo("refused");
        channels.error = "";
        run(ofMinutes(1));
        assertThat(channels.get("hook").getError()).isEmpty();
    }

    @Test
    void aServiceIsResolvedOnlyAfterAStableRecovery() throws InterruptedException {
        Service.Builder web = Service.newBuilder().setId("web-id");
        web.getSpecBuilder().getAnnotationsBuilder().setName("web");
        web.getSpecBuilder().getReplicatedBuilder().setReplicas(1);
        manager.change(transaction -> transaction.put(Kind.SERVICE, web.build()));
        runWithStates(ofMinutes(2));
        assertThat(channels.titles()).containsExactly("service web: 0/1 tasks running");

        putNode(NodeStatus.State.READY);
        Task.Builder task = Task.newBuilder()
                .setId("task")
                .setServiceId("web-id")
                .setNodeId("pi")
                .setSlot(1)
                .setDesiredState(TaskState.RUNNING);
        task.getStatusBuilder().setState(TaskState.RUNNING);
        manager.change(transaction -> transaction.put(Kind.TASK, task.build()));
        runWithStates(ofMinutes(1));
        assertThat(channels.attempts).hasSize(1);
        runWithStates(ofSeconds(30));
        assertThat(channels.titles()).last().isEqualTo("Resolved: service web: 0/1 tasks running");
    }

    private void runWithStates(Duration time) throws InterruptedException {
        for (long left = time.dividedBy(PERIOD); left > 0; left--) {
            var _ = states.advance(
                    ObservedApp.all(manager.localState(), manager.now()).values(), manager.now());
            run(PERIOD);
        }
    }

    private ChannelWorker newWorker() {
        return new ChannelWorker(manager, FakeManager.NODE_ID, "hook", channels, manager::now, states);
    }

    private void run(Duration time) throws InterruptedException {
        for (long left = time.dividedBy(PERIOD); left > 0; left--) {
            worker.step();
            manager.advance(PERIOD);
        }
    }

    private void putNode(NodeStatus.State state, NodeConditionReport... conditions) {
        Node.Builder node = Node.newBuilder().setId("pi");
        node.getDescriptionBuilder().setHostname("pi").addAllConditions(List.of(conditions));
        node.getStatusBuilder().setState(state);
        manager.change(transaction -> transaction.put(Kind.NODE, node.build()));
    }
}
