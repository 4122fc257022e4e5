package io.skep.api.status;

import io.skep.api.backend.ClusterProvider;
import io.skep.api.http.ApiException;
import io.skep.api.http.Call;
import io.skep.api.http.JsonIn;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.control.command.NotificationCommands;
import io.skep.control.notification.ChannelValidation;
import io.skep.control.notification.NotificationText;
import io.skep.linux.HostCertificates;
import io.skep.manager.ClusterAccess;
import io.skep.notify.NotificationSender;
import io.skep.notify.SendResult;
import io.skep.store.ClusterState;
import io.skep.wire.ChannelSettings;
import io.skep.wire.Notification;
import io.skep.wire.NotificationChannel;
import io.skep.wire.UpdateNotifications;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.UUID;

/** {@code /skep/notifications}: the notification channels. Responses contain no credential, and no URL's path. */
public final class NotificationEndpoints {
    private static final String PATH = "/skep/notifications";
    private static final Duration DELAY_DEFAULT = Duration.ofMinutes(2);

    private final ClusterProvider clusterProvider;

    public NotificationEndpoints(ClusterProvider clusterProvider) {
        this.clusterProvider = clusterProvider;
    }

    public void addTo(Router router) {
        router.add("GET", PATH, _ -> list());
        router.add("PUT", PATH + "/{name}", this::put);
        router.add("DELETE", PATH + "/{name}", call -> remove(call.path("name")));
        router.add("POST", PATH + "/{name}/test", call -> test(call.path("name")));
    }

    private Reply list() {
        List<NotificationChannel> channels = clusterProvider.cluster().read().notificationChannels().values().stream()
                .sorted(Comparator.comparing(NotificationChannel::getId))
                .toList();
        return Reply.json(JsonOut.array(channels, (out, channel) -> {
            ChannelSettings settings = channel.getSettings();
            out.text("Name", channel.getId());
            out.text("Type", settings.getType().name().toLowerCase(Locale.ROOT));
            out.text("Target", ChannelValidation.target(settings));
            out.texts("To", settings.getToList());
            out.number("DelaySeconds", settings.getDelaySeconds());
            out.number("Pending", channel.getOutboxCount());
            out.text("LastSent", channel.hasLastSent() ? JsonOut.timeText(channel.getLastSent()) : "");
            out.text("Error", channel.getError());
        }));
    }

    private Reply put(Call call) {
        String name = call.path("name");
        ChannelSettings settings = settings(call.json());
        ClusterState state = clusterProvider.cluster().read();
        ChannelValidation.validate(state, name, settings);
        NotificationChannel before = state.notificationChannels().get(name);
        boolean unchanged = before != null && before.getSettings().equals(settings);
        if (!call.strictFlag("dryRun") && !unchanged) {
            store(UpdateNotifications.newBuilder().setChannel(name).setPut(settings));
        }
        return Reply.json(JsonOut.object(
                out -> out.text("Change", unchanged ? "unchanged" : before == null ? "created" : "updated")));
    }

    private static ChannelSettings settings(JsonIn in) {
        ChannelSettings.Type type = switch (in.lowerText("Type")) {
            case "ntfy" -> ChannelSettings.Type.NTFY;
            case "discord" -> ChannelSettings.Type.DISCORD;
            case "slack" -> ChannelSettings.Type.SLACK;
            case "telegram" -> ChannelSettings.Type.TELEGRAM;
            case "gotify" -> ChannelSettings.Type.GOTIFY;
            case "webhook" -> ChannelSettings.Type.WEBHOOK;
            case "smtp" -> ChannelSettings.Type.SMTP;
            case "heartbeat" -> ChannelSettings.Type.HEARTBEAT;
            default ->
                throw new ApiException(
                        400,
                        "invalid notification channel: the type must be ntfy, gotify, discord, slack, telegram, webhook, smtp or heartbeat");
        };
        long delaySeconds = in.has("DelaySeconds") ? in.number("DelaySeconds") : DELAY_DEFAULT.toSeconds();
        if (type == ChannelSettings.Type.HEARTBEAT && delaySeconds != DELAY_DEFAULT.toSeconds()) {
            throw new ApiException(
                    400, "invalid notification channel: a heartbeat has no delay; it is called every minute");
        }
        return ChannelSettings.newBuilder()
                .setType(type)
                .setUrl(in.text("URL").strip())
                .setToken(in.text("Token").strip())
                .setUsername(in.text("Username"))
                .setPassword(in.text("Password"))
                .setFrom(in.text("From").strip())
                .addAllTo(in.texts("To").stream().map(String::strip).toList())
                .setCaCertificate(in.text("CACert").strip())
                .setDelaySeconds(delaySeconds)
                .build();
    }

    private Reply remove(String name) {
        store(UpdateNotifications.newBuilder().setChannel(name).setRemove(true));
        return Reply.empty(204);
    }

    private void store(UpdateNotifications.Builder change) {
        clusterProvider.execute(command -> command.setUpdateNotifications(change));
    }

    private Reply test(String name) throws InterruptedException {
        ClusterAccess cluster = clusterProvider.cluster();
        NotificationChannel channel = NotificationCommands.require(cluster.read(), name);
        ChannelSettings settings = channel.getSettings();
        Notification message = NotificationText.message(
                        Notification.Event.TEST,
                        Notification.Severity.INFO,
                        "Test message from Skep",
                        "The notification channel " + name + " works.",
                        cluster.now())
                .toBuilder()
                .setId(name + "-" + UUID.randomUUID())
                .build();
        SendResult result = new NotificationSender(new HostCertificates(System.getenv())).send(settings, message);
        // No retry follows a mail that some recipients got, so its error would stay until the next message.
        if (settings.getType() == ChannelSettings.Type.SMTP
                && result.delivered()
                && channel.getOutboxCount() == 0
                && !result.error().equals(channel.getError())) {
            store(UpdateNotifications.newBuilder()
                    .setChannel(name)
                    .setDelivery(UpdateNotifications.Delivery.newBuilder().setError(result.error())));
        }
        return result.error().isEmpty() ? Reply.empty(204) : Reply.error(502, result.error());
    }
}
