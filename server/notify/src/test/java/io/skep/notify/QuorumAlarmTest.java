package io.skep.notify;

import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.manager.runner.FakeManager;
import io.skep.wire.ChannelSettings;
import io.skep.wire.Notification;
import io.skep.wire.NotificationChannel;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

final class QuorumAlarmTest {
    private static final NotificationChannel CHANNEL = NotificationChannel.newBuilder()
            .setId("hook")
            .setSettings(ChannelSettings.newBuilder().setDelaySeconds(60))
            .build();

    private final FakeManager manager = new FakeManager();
    private final QuorumAlarm alarm = new QuorumAlarm(FakeManager.NODE_ID);

    @BeforeEach
    void loseQuorum() {
        manager.loseQuorum();
        assertThat(pendingAfter(0)).isEmpty();
    }

    @Test
    void anElectionIsNoAlarm() {
        assertThat(pendingAfter(59)).isEmpty();
        manager.follow();
        assertThat(pendingAfter(1)).isEmpty();
        manager.loseQuorum();
        assertThat(pendingAfter(1)).isEmpty();
        assertThat(pendingAfter(59)).isEmpty();
    }

    @Test
    void theAlarmKeepsItsIdUntilItIsDelivered() {
        Notification first = pendingAfter(60).orElseThrow();
        assertThat(first.getSeverity()).isEqualTo(Notification.Severity.CRITICAL);
        assertThat(first.getBody()).contains("1 of 3 managers reachable", "elm is unreachable");
        assertThat(first.getId()).as("differs between managers").contains(FakeManager.NODE_ID);
        assertThat(pendingAfter(600).map(Notification::getId)).contains(first.getId());
        alarm.delivered();
        assertThat(pendingAfter(600)).isEmpty();
    }

    @Test
    void aDeliveredAlarmIsResolved() {
        Notification problem = pendingAfter(60).orElseThrow();
        alarm.delivered();
        manager.follow();
        assertThat(pendingAfter(5)).isEmpty();
        Notification resolution = pendingAfter(15).orElseThrow();
        assertThat(resolution.getTitle()).isEqualTo("Resolved: " + problem.getTitle());
        assertThat(resolution.getId()).isNotEqualTo(problem.getId());
    }

    @Test
    void anUndeliveredAlarmIsDroppedWhenTheQuorumReturns() {
        assertThat(pendingAfter(60)).isPresent();
        manager.follow();
        assertThat(pendingAfter(5)).isEmpty();
        assertThat(pendingAfter(600)).isEmpty();
    }

    private Optional<Notification> pendingAfter(int seconds) {
        manager.advance(ofSeconds(seconds));
        return Optional.ofNullable(alarm.pending(manager.localState(), manager.members(), CHANNEL, manager.now()));
    }
}
