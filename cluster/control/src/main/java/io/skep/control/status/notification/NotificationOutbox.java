package io.skep.control.status.notification;

import io.skep.apitypes.finding.Finding.Subject;
import io.skep.control.model.StackUpdates;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.ChannelSettings;
import io.skep.wire.Notification;
import io.skep.wire.NotificationChannel;
import java.time.Instant;
import java.util.List;

/** Queues messages in the cluster state. A channel keeps its newest {@value #MESSAGES_MAX} undelivered messages. */
public final class NotificationOutbox {
    static final int MESSAGES_MAX = 50;

    private NotificationOutbox() {}

    /**
     * Queues a notice about a stack for all channels. Call it in the transaction that records the event, so that it is
     * queued exactly once.
     *
     * @param fix one line of advice, then one command per line; empty if nothing has failed
     */
    public static void post(
            Transaction transaction, Instant now, String stack, String message, List<String> details, String fix) {
        announce(transaction, now, Subject.stack(stack), StackUpdates.title(stack) + ": " + message, details, fix);
    }

    /** Like {@link #post}, for a notice whose headline names its subject. */
    public static void announce(
            Transaction transaction, Instant now, Subject subject, String headline, List<String> details, String fix) {
        Notification notice = NotificationText.message(
                        Notification.Event.NOTICE,
                        fix.isEmpty() ? Notification.Severity.INFO : Notification.Severity.WARNING,
                        headline,
                        NotificationText.describe(headline, details, List.of(fix)),
                        now)
                .toBuilder()
                .setUrl(new DashboardLinks(transaction.state()).of(subject))
                .build();
        for (NotificationChannel channel :
                transaction.state().notificationChannels().values()) {
            if (channel.getSettings().getType() != ChannelSettings.Type.HEARTBEAT) {
                append(transaction, channel.toBuilder(), List.of(notice));
            }
        }
    }

    public static void append(
            Transaction transaction, NotificationChannel.Builder channel, List<Notification> messages) {
        for (Notification message : messages) {
            channel.setPosted(channel.getPosted() + 1);
            // The time keeps IDs unique after a channel is added again, or the state is restored.
            channel.addOutbox(message.toBuilder()
                    .setId(channel.getId() + "-" + message.getTime().getSeconds() + "-" + channel.getPosted()));
            if (channel.getOutboxCount() > MESSAGES_MAX) {
                channel.removeOutbox(0);
            }
        }
        transaction.put(Kind.NOTIFICATION_CHANNEL, channel.build());
    }
}
