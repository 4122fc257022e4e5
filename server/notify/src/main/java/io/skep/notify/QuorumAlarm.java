package io.skep.notify;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Subject;
import io.skep.control.status.explain.ClusterStatus;
import io.skep.control.status.explain.FindingCauses;
import io.skep.control.status.explain.FindingSubjects;
import io.skep.control.status.explain.QuorumStatus;
import io.skep.control.status.notification.ObservedProblem;
import io.skep.control.status.notification.ProblemTracker;
import io.skep.store.ClusterState;
import io.skep.store.Consensus.Member;
import io.skep.wire.Node;
import io.skep.wire.Notification;
import io.skep.wire.NotificationChannel;
import io.skep.wire.TrackedProblem;
import io.skep.wire.UpdateNotifications;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One manager's messages about its quorum, for one channel. They are tracked in memory, because the cluster state
 * cannot change without a quorum. A message that becomes untrue before its delivery is dropped. Not thread-safe.
 */
final class QuorumAlarm {
    private final String nodeId;
    private List<TrackedProblem> tracked = List.of();
    private List<TrackedProblem> afterDelivery = List.of();

    QuorumAlarm(String nodeId) {
        this.nodeId = nodeId;
    }

    /** Returns the message that is due, until it is {@link #delivered}. */
    @Nullable
    Notification pending(ClusterState state, List<Member> members, NotificationChannel channel, Instant now) {
        NotificationChannel own = NotificationChannel.newBuilder()
                .setSettings(channel.getSettings())
                .addAllProblems(tracked)
                .build();
        UpdateNotifications.Progress next =
                ProblemTracker.advance(own, problems(state, members, now), now).orElse(null);
        if (next == null) {
            return null;
        }
        if (next.getMessagesCount() == 0) {
            tracked = next.getProblemsList();
            return null;
        }
        afterDelivery = next.getProblemsList();
        Notification message = next.getMessages(0);
        long since = tracked.isEmpty()
                ? now.getEpochSecond()
                : tracked.getFirst().getSince().getSeconds();
        return message.toBuilder()
                .setId(channel.getId() + "-" + since + "-" + nodeId + "-" + message.getEventValue())
                .build();
    }

    void delivered() {
        tracked = afterDelivery;
    }

    private List<ObservedProblem> problems(ClusterState state, List<Member> members, Instant now) {
        if (QuorumStatus.of(members).isAvailable()) {
            return List.of();
        }
        Node node = state.nodes().get(nodeId);
        Subject self = node == null ? new Subject("node", nodeId, nodeId) : FindingSubjects.of(node);
        List<Finding> findings = new ClusterStatus(state, state, members, now)
                .findings().stream()
                        .filter(finding -> finding.category() == Finding.Category.QUORUM)
                        .map(loss -> new Finding(
                                loss.code(), loss.severity(), self, loss.message(), loss.details(), loss.hints()))
                        .toList();
        return FindingCauses.problems(state, findings, now);
    }
}
