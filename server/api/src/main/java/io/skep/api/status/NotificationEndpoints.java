package io.skep.api.status;

import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.http.TypedCall;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.DryRunQuery;
import io.skep.apitypes.None;
import io.skep.apitypes.PutResult;
import io.skep.apitypes.PutResult.Change;
import io.skep.apitypes.finding.Finding.Subject;
import io.skep.apitypes.notification.ChannelRequest;
import io.skep.apitypes.notification.ChannelSummary;
import io.skep.apitypes.notification.NotificationRoutes;
import io.skep.control.command.NotificationCommands;
import io.skep.control.status.notification.ChannelValidation;
import io.skep.control.status.notification.DashboardLinks;
import io.skep.control.status.notification.NotificationText;
import io.skep.linux.HostCertificates;
import io.skep.manager.ClusterAccess;
import io.skep.notify.NotificationSender;
import io.skep.notify.SendResult;
import io.skep.operations.ClusterProvider;
import io.skep.store.ClusterState;
import io.skep.wire.ChannelSettings;
import io.skep.wire.Notification;
import io.skep.wire.NotificationChannel;
import io.skep.wire.UpdateNotifications;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.UUID;

/** {@code /skep/notifications}: the notification channels. Responses contain no credential, and no URL's path. */
public final class NotificationEndpoints {

    private static final Duration DELAY_DEFAULT = Duration.ofMinutes(2);

    private final ClusterProvider clusterProvider;

    public NotificationEndpoints(ClusterProvider clusterProvider) {
        this.clusterProvider = clusterProvider;
    }

    public void addTo(Router router) {
        router.add(NotificationRoutes.LIST, _ -> list());
        router.add(NotificationRoutes.PUT, this::put);
        router.add(NotificationRoutes.REMOVE, call -> remove(call.path("name")));
        router.add(NotificationRoutes.TEST, Router.InputMode.WHOLE, call -> test(call.path("name")));
    }

    private List<ChannelSummary> list() {
        return clusterProvider.cluster().read().notificationChannels().values().stream()
                .sorted(Comparator.comparing(NotificationChannel::getId))
                .map(NotificationEndpoints::summary)
                .toList();
    }

    private static ChannelSummary summary(NotificationChannel channel) {
        ChannelSettings settings = channel.getSettings();
        return new ChannelSummary(
                channel.getId(),
                settings.getType().name().toLowerCase(Locale.ROOT),
                ChannelValidation.target(settings),
                settings.getToList(),
                settings.getDelaySeconds(),
                settings.getNeedsBackups(),
                channel.getOutboxCount(),
                channel.hasLastSent() ? JsonOut.timeText(channel.getLastSent()) : "",
                channel.getError());
    }

    private PutResult put(TypedCall<DryRunQuery, ChannelRequest, PutResult> call) {
        String name = call.path("name");
        ChannelSettings settings = settings(call.body());
        ClusterState state = clusterProvider.cluster().read();
        ChannelValidation.validate(state, name, settings);
        NotificationChannel before = state.notificationChannels().get(name);
        boolean unchanged = before != null && before.getSettings().equals(settings);
        if (!call.strictQuery().dryRun() && !unchanged) {
            store(UpdateNotifications.newBuilder().setChannel(name).setPut(settings));
        }
        return new PutResult(unchanged ? Change.UNCHANGED : before == null ? Change.CREATED : Change.UPDATED);
    }

    private static ChannelSettings settings(ChannelRequest request) {
        ChannelSettings.Type type = switch (request.type().toLowerCase(Locale.ROOT)) {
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
        long delaySeconds = Objects.requireNonNullElse(request.delaySeconds(), DELAY_DEFAULT.toSeconds());
        if (type == ChannelSettings.Type.HEARTBEAT && delaySeconds != DELAY_DEFAULT.toSeconds()) {
            throw new ApiException(
                    400, "invalid notification channel: a heartbeat has no delay; it is called every minute");
        } else if (type != ChannelSettings.Type.HEARTBEAT && request.backups()) {
            throw new ApiException(
                    400,
                    "invalid notification channel: only a heartbeat can stand for the backups; the others report their failures in any case");
        }
        return ChannelSettings.newBuilder()
                .setType(type)
                .setUrl(request.url().strip())
                .setToken(request.token().strip())
                .setUsername(request.username())
                .setPassword(request.password())
                .setFrom(request.from().strip())
                .addAllTo(request.to().stream().map(String::strip).toList())
                .setCaCertificate(request.caCertificate().strip())
                .setDelaySeconds(delaySeconds)
                .setNeedsBackups(request.backups())
                .build();
    }

    private None remove(String name) {
        store(UpdateNotifications.newBuilder().setChannel(name).setRemove(true));
        return None.NONE;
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
                .setUrl(new DashboardLinks(cluster.localState()).of(Subject.CLUSTER))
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
