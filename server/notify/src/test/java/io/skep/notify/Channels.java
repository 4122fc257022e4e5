package io.skep.notify;

import static java.time.Duration.ofMinutes;

import io.skep.control.status.notification.NotificationOutbox;
import io.skep.manager.runner.FakeManager;
import io.skep.store.Kind;
import io.skep.wire.ChannelSettings;
import io.skep.wire.Command;
import io.skep.wire.Notification;
import io.skep.wire.NotificationChannel;
import io.skep.wire.UpdateNotifications;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;

/** Configures channels on a manager, and stands in for their servers. */
final class Channels implements ChannelWorker.Sender {
    static final Duration DELAY = ofMinutes(1);

    /** The messages of all attempts, including the failed ones. */
    final List<Notification> attempts = new CopyOnWriteArrayList<>();

    /** The result of each attempt. */
    volatile String error = "";

    /** Whether some recipients get a message despite the error. */
    volatile boolean partial;

    private final FakeManager manager;

    Channels(FakeManager manager) {
        this.manager = manager;
    }

    /** A server named "slow" never responds. */
    @Override
    public SendResult send(ChannelSettings settings, Notification message) throws InterruptedException {
        if (settings.getUrl().contains("slow")) {
            manager.hang();
        }
        attempts.add(message);
        return new SendResult(error.isEmpty() || partial, error);
    }

    List<String> titles() {
        return attempts.stream().map(Notification::getTitle).toList();
    }

    void put(String name, ChannelSettings.Type type, String server) {
        execute(UpdateNotifications.newBuilder()
                .setChannel(name)
                .setPut(ChannelSettings.newBuilder()
                        .setType(type)
                        .setUrl("https://" + server + ".test")
                        .setDelaySeconds(DELAY.toSeconds())));
    }

    void remove(String name) {
        manager.change(transaction -> transaction.remove(Kind.NOTIFICATION_CHANNEL, name));
    }

    NotificationChannel get(String name) {
        return Objects.requireNonNull(
                manager.localState().notificationChannels().get(name));
    }

    /** Queues a notice about the stack shop for all channels. */
    void post(String message) {
        manager.change(
                transaction -> NotificationOutbox.post(transaction, manager.now(), "shop", message, List.of(), ""));
    }

    void execute(UpdateNotifications.Builder change) {
        var _ = manager.execute(
                Command.newBuilder().setUpdateNotifications(change).build());
    }
}
