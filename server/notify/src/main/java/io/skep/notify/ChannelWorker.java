package io.skep.notify;

import io.skep.apitypes.finding.Finding;
import io.skep.backup.run.BackupStatus;
import io.skep.control.status.explain.FindingCauses;
import io.skep.control.status.explain.QuorumStatus;
import io.skep.control.status.notification.ObservedProblem;
import io.skep.control.status.notification.ProblemTracker;
import io.skep.control.status.state.AppStates;
import io.skep.manager.ClusterAccess;
import io.skep.store.ClusterState;
import io.skep.store.Consensus.Member;
import io.skep.wire.ChannelSettings;
import io.skep.wire.Command;
import io.skep.wire.Notification;
import io.skep.wire.NotificationChannel;
import io.skep.wire.UpdateNotifications;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves one channel on one manager. The leader tracks the findings and empties the outbox; any manager reports the
 * loss of its quorum. A message leaves the outbox after its delivery, so a leader that dies in between causes a
 * duplicate with the same ID. Not thread-safe.
 */
final class ChannelWorker {
    private static final Logger LOG = LoggerFactory.getLogger(ChannelWorker.class);
    private static final Duration PERIOD = Duration.ofSeconds(5);
    private static final Duration HEARTBEAT_PERIOD = Duration.ofMinutes(1);
    private static final Duration RETRY_MAX = Duration.ofMinutes(10);

    /** See {@link NotificationSender#send}. */
    interface Sender {
        SendResult send(ChannelSettings settings, Notification message) throws InterruptedException;
    }

    private final ClusterAccess cluster;
    private final String nodeId;
    private final String name;
    private final Sender sender;
    private final InstantSource steadyClock;
    private final AppStates states;
    private final QuorumAlarm quorumAlarm;
    private ChannelSettings settings = ChannelSettings.getDefaultInstance();
    private Instant nextAttempt = Instant.MIN;
    private Duration retryDelay = PERIOD;

    /** Prevents a duplicate if recording the delivery fails. */
    private String deliveredId = "";

    private SendResult deliveredResult = SendResult.SUCCESS;

    ChannelWorker(
            ClusterAccess cluster,
            String nodeId,
            String name,
            Sender sender,
            InstantSource steadyClock,
            AppStates states) {
        this.states = states;
        this.cluster = cluster;
        this.nodeId = nodeId;
        this.name = name;
        this.sender = sender;
        this.steadyClock = steadyClock;
        this.quorumAlarm = new QuorumAlarm(nodeId);
    }

    void run() throws InterruptedException {
        while (!Thread.interrupted()) {
            step();
            NotificationChannel seen = channel(cluster.localState());
            var _ = cluster.awaitLocalState(state -> !Objects.equals(channel(state), seen), PERIOD);
        }
    }

    void step() throws InterruptedException {
        boolean replayed = cluster.isCatchingUp();
        ClusterState state = cluster.localState();
        NotificationChannel channel = channel(state);
        if (channel == null) {
            return;
        }
        if (!channel.getSettings().equals(settings)) {
            settings = channel.getSettings();
            endBackoff();
        }
        if (settings.getType() == ChannelSettings.Type.HEARTBEAT) {
            beat();
            return;
        }
        List<Member> members = cluster.members();
        if (!replayed && leads(members)) {
            track(state, members, channel);
        }
        Notification alarm = quorumAlarm.pending(state, members, channel, cluster.now());
        if (alarm != null && mayAttempt() && attempt(alarm).delivered()) {
            quorumAlarm.delivered();
        }
        emptyOutbox();
    }

    private void beat() throws InterruptedException {
        boolean due = mayAttempt()
                && (!settings.getNeedsBackups() || BackupStatus.areCurrent(cluster.localState(), cluster.now()));
        NotificationChannel channel = due ? confirmedChannel() : null;
        if (channel != null) {
            Instant next = steadyClock.instant().plus(HEARTBEAT_PERIOD);
            SendResult result = attempt(Notification.getDefaultInstance());
            if (result.delivered() || nextAttempt.isAfter(next)) {
                nextAttempt = next;
            }
            if (!result.error().equals(channel.getError())) {
                recordDelivery("", result);
            }
        }
    }

    private void track(ClusterState state, List<Member> members, NotificationChannel channel) {
        Instant now = cluster.now();
        List<Finding> findings = ClusterFindings.onLeader(state, members, nodeId, now).stream()
                .filter(finding -> !finding.subject().equals(ClusterFindings.subject(channel)))
                .toList();
        List<ObservedProblem> problems = new ArrayList<>(FindingCauses.problems(state, findings, now));
        problems.addAll(FindingCauses.heldOpen(channel, states.failing(now)));
        ProblemTracker.advance(channel, problems, now)
                .ifPresent(progress -> store(UpdateNotifications.newBuilder().setProgress(progress)));
    }

    private void emptyOutbox() throws InterruptedException {
        while (mayAttempt() && hasMessages(channel(cluster.localState()))) {
            NotificationChannel channel = confirmedChannel();
            if (channel == null || !hasMessages(channel)) {
                return;
            }
            Notification message = channel.getOutbox(0);
            SendResult result = message.getId().equals(deliveredId) ? deliveredResult : attempt(message);
            if (result.delivered()) {
                deliveredId = message.getId();
                deliveredResult = result;
            }
            if (result.delivered() || !result.error().equals(channel.getError())) {
                recordDelivery(message.getId(), result);
            }
        }
    }

    /** Returns the channel if a quorum confirms that this manager leads, and has its current settings. */
    private @Nullable NotificationChannel confirmedChannel() {
        NotificationChannel channel = leads(cluster.members()) ? channel(cluster.read()) : null;
        return channel != null
                        && leads(cluster.members())
                        && channel.getSettings().equals(settings)
                ? channel
                : null;
    }

    private SendResult attempt(Notification message) throws InterruptedException {
        SendResult result = sender.send(settings, message);
        if (result.delivered()) {
            endBackoff();
            return result;
        }
        if (retryDelay.equals(PERIOD)) {
            LOG.warn("notifications: channel {}: {}; retrying", name, result.error());
        }
        nextAttempt = steadyClock.instant().plus(retryDelay);
        retryDelay = Collections.min(List.of(retryDelay.multipliedBy(2), RETRY_MAX));
        return result;
    }

    private void endBackoff() {
        nextAttempt = Instant.MIN;
        retryDelay = PERIOD;
    }

    private boolean mayAttempt() {
        return !steadyClock.instant().isBefore(nextAttempt);
    }

    private boolean leads(List<Member> members) {
        QuorumStatus quorum = QuorumStatus.of(members);
        return quorum.isAvailable() && quorum.leaderId().equals(nodeId);
    }

    private @Nullable NotificationChannel channel(ClusterState state) {
        return state.notificationChannels().get(name);
    }

    private static boolean hasMessages(@Nullable NotificationChannel channel) {
        return channel != null && channel.getOutboxCount() > 0;
    }

    private void recordDelivery(String messageId, SendResult result) {
        store(UpdateNotifications.newBuilder()
                .setDelivery(UpdateNotifications.Delivery.newBuilder()
                        .setMessageId(messageId)
                        .setError(result.error())
                        .setPartial(result.delivered() && !result.error().isEmpty())));
    }

    private void store(UpdateNotifications.Builder change) {
        var _ = cluster.execute(Command.newBuilder()
                .setRequestId(UUID.randomUUID().toString())
                .setUpdateNotifications(change.setChannel(name))
                .build());
    }
}
