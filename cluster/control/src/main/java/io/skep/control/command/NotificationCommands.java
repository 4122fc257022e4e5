package io.skep.control.command;

import io.skep.common.Times;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.CommandResults;
import io.skep.control.model.Lookups;
import io.skep.control.status.notification.ChannelValidation;
import io.skep.control.status.notification.NotificationOutbox;
import io.skep.store.ClusterState;
import io.skep.store.Commit;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.ChannelSettings;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import io.skep.wire.NotificationChannel;
import io.skep.wire.UpdateNotifications;
import java.time.Instant;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Handles the commands that configure notification channels and record their progress. */
public final class NotificationCommands {
    private NotificationCommands() {}

    public static CommandResult execute(Transaction transaction, Instant now, Command request) {
        UpdateNotifications command = request.getUpdateNotifications();
        String name = command.getChannel();
        ClusterState state = transaction.state();
        switch (command.getChangeCase()) {
            case PUT -> put(transaction, name, command.getPut());
            case REMOVE ->
                transaction.remove(
                        Kind.NOTIFICATION_CHANNEL, require(state, name).getId());
            case PROGRESS -> advance(transaction, require(state, name), command.getProgress());
            case DELIVERY -> record(transaction, now, require(state, name), command.getDelivery());
            case CHANGE_NOT_SET -> throw Lookups.invalidArgument();
        }
        return CommandResults.empty();
    }

    public static NotificationChannel require(ClusterState state, String name) {
        NotificationChannel channel = state.notificationChannels().get(name);
        if (channel == null) {
            throw new CommandException(
                    Code.NOT_FOUND, "notification channel " + name + " not found; see \"skep notify ls\"");
        }
        return channel;
    }

    /** Returns whether a commit adds, reconfigures or removes a channel. */
    public static boolean changesSettings(Commit commit) {
        for (Event<?> each : commit.events()) {
            Event<NotificationChannel> event = each.as(Kind.NOTIFICATION_CHANNEL);
            if (event != null && !settings(event.before()).equals(settings(event.after()))) {
                return true;
            }
        }
        return false;
    }

    private static Optional<ChannelSettings> settings(@Nullable NotificationChannel channel) {
        return Optional.ofNullable(channel).map(NotificationChannel::getSettings);
    }

    /** Keeps the undelivered messages, so that they arrive once a wrong password is corrected. */
    private static void put(Transaction transaction, String name, ChannelSettings settings) {
        ChannelValidation.validate(transaction.state(), name, settings);
        NotificationChannel before = transaction.state().notificationChannels().get(name);
        NotificationChannel.Builder channel =
                before == null ? NotificationChannel.newBuilder().setId(name) : before.toBuilder();
        if (settings.getType() == ChannelSettings.Type.HEARTBEAT) {
            channel.clearProblems().clearOutbox().clearLastSent();
        }
        transaction.put(
                Kind.NOTIFICATION_CHANNEL,
                channel.setSettings(settings).clearError().build());
    }

    private static void advance(
            Transaction transaction, NotificationChannel channel, UpdateNotifications.Progress progress) {
        // A former leader's command can arrive after its successor has queued the same messages.
        if (progress.getVersion() == channel.getMeta().getVersion().getIndex()) {
            NotificationOutbox.append(
                    transaction,
                    channel.toBuilder().clearProblems().addAllProblems(progress.getProblemsList()),
                    progress.getMessagesList());
        }
    }

    private static void record(
            Transaction transaction, Instant now, NotificationChannel channel, UpdateNotifications.Delivery delivery) {
        String awaited =
                channel.getOutboxCount() == 0 ? "" : channel.getOutbox(0).getId();
        if (!awaited.equals(delivery.getMessageId())) {
            return;
        }
        NotificationChannel.Builder next = channel.toBuilder().setError(delivery.getError());
        if (!awaited.isEmpty() && (delivery.getError().isEmpty() || delivery.getPartial())) {
            next.removeOutbox(0).setLastSent(Times.of(now));
        }
        transaction.put(Kind.NOTIFICATION_CHANNEL, next.build());
    }
}
