package io.skep.notify;

import static io.skep.notify.ChatServers.CHAT;
import static io.skep.notify.ChatServers.SECRET;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.control.status.notification.ChannelValidation;
import io.skep.control.status.notification.NotificationText;
import io.skep.linux.HostCertificates;
import io.skep.store.ClusterState;
import io.skep.wire.ChannelSettings;
import io.skep.wire.Notification;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

@Timeout(60)
final class ChatDeliveryTest {
    private static final String TITLE = "service shop_web: 0/1 tasks running";
    private static final Map<ChannelSettings.Type, String> PATHS = Map.of(
            ChannelSettings.Type.DISCORD, "/api/webhooks/123/" + SECRET,
            ChannelSettings.Type.SLACK, "/services/T01/B02/" + SECRET,
            ChannelSettings.Type.TELEGRAM, "/bot123:" + SECRET + "/sendMessage?chat_id=" + CHAT,
            ChannelSettings.Type.GOTIFY, "/gotify/message?token=" + SECRET);

    private ChatServers servers;

    @BeforeEach
    void start() throws IOException {
        servers = new ChatServers();
    }

    @AfterEach
    void stop() {
        servers.close();
    }

    @ParameterizedTest
    @EnumSource(names = {"DISCORD", "SLACK", "TELEGRAM", "GOTIFY"})
    void usersTextStaysTextAlsoUnderTheTypeWebhook(ChannelSettings.Type type) throws InterruptedException {
        String body = TITLE + "\n  @everyone @here <@1> <!channel> <https://example.org|x> [x](https://example.org)"
                + "\n  ``` ```` *a* _b_ ~c~ ||d|| <b>é</b> &lt; /start \\ \" 🐝 `";
        assertThat(send(channel(type, path(type)), body)).isEqualTo(SendResult.SUCCESS);
        assertThat(send(channel(ChannelSettings.Type.WEBHOOK, path(type)), body))
                .isEqualTo(SendResult.SUCCESS);
        assertThat(servers.messages).hasSize(2).allSatisfy(shown -> {
            assertThat(shown.text()).isEqualTo(body);
            assertThat(shown.literal()).isTrue();
        });
    }

    @ParameterizedTest
    @EnumSource(names = {"DISCORD", "SLACK", "TELEGRAM", "GOTIFY"})
    void theLongestMessagesFitAndKeepTheirFix(ChannelSettings.Type type) throws InterruptedException {
        for (String filler : List.of("x".repeat(3440), "`".repeat(3440), "&".repeat(3440), "🐝".repeat(850))) {
            for (String shift : List.of("", "a")) {
                String body = TITLE + "\n" + shift + filler + shift + "\nFix: skep why";
                assertThat(send(channel(type, path(type)), body)).isEqualTo(SendResult.SUCCESS);
                assertThat(servers.messages.getLast().literal()).isTrue();
                assertThat(servers.messages.getLast().text())
                        .startsWith(TITLE)
                        .endsWith("\nFix: skep why")
                        .as("no character is cut in two")
                        .matches("[\\w\\s:/.`&🐝]*");
            }
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"DISCORD", "SLACK", "TELEGRAM"})
    void aTitleThatTheBodyLacksIsItsFirstLine(ChannelSettings.Type type) throws InterruptedException {
        assertThat(send(channel(type, path(type)), "more\n")).isEqualTo(SendResult.SUCCESS);
        assertThat(servers.messages.getLast().text()).isEqualTo(TITLE + "\nmore");
    }

    @ParameterizedTest
    @EnumSource(names = {"DISCORD", "SLACK", "TELEGRAM", "GOTIFY"})
    void aRevokedTokenIsReportedButNotShown(ChannelSettings.Type type) throws InterruptedException {
        SendResult result = send(channel(type, path(type).replace(SECRET, SECRET + "-old")), "text");
        assertThat(result.delivered()).isFalse();
        assertThat(result.error())
                .contains(servers.url(": HTTP status 40"), "token")
                .doesNotContain(SECRET);
    }

    @ParameterizedTest
    @EnumSource(names = {"DISCORD", "SLACK", "TELEGRAM", "GOTIFY"})
    void theLongestMessageEndsWithItsLink(ChannelSettings.Type type) throws InterruptedException {
        String link = "https://skep.home/#/app/" + "a".repeat(356);
        Notification message = NotificationText.message(
                        Notification.Event.PROBLEM,
                        Notification.Severity.CRITICAL,
                        "t".repeat(999),
                        "b".repeat(9999),
                        Instant.EPOCH)
                .toBuilder()
                .setUrl(link)
                .build();

        assertThat(new NotificationSender(new HostCertificates(Map.of()))
                        .send(channel(type, path(type)).build(), message))
                .isEqualTo(SendResult.SUCCESS);
        assertThat(servers.messages.getLast().text()).endsWith("\n" + link);
    }

    @Test
    void discordKeepsTheThreadAndConfirmsTheMessage() throws InterruptedException {
        assertThat(send(
                        channel(ChannelSettings.Type.DISCORD, path(ChannelSettings.Type.DISCORD) + "?thread_id=7"),
                        "text"))
                .isEqualTo(SendResult.SUCCESS);
        assertThat(servers.messages.getLast().query()).isEqualTo("thread_id=7&wait=true");
    }

    @Test
    void telegramKeepsTheTopicButNoFormatting() throws InterruptedException {
        String path =
                path(ChannelSettings.Type.TELEGRAM) + "&message_thread_id=7&disable_notification=true&parse_mode=HTML";
        assertThat(send(channel(ChannelSettings.Type.WEBHOOK, path), "text")).isEqualTo(SendResult.SUCCESS);
        ChatServers.Shown shown = servers.messages.getLast();
        assertThat(shown.literal()).isTrue();
        assertThat(shown.request().number("message_thread_id")).isEqualTo(7);
        assertThat(shown.request().flag("disable_notification")).isTrue();
        assertThat(send(channel(ChannelSettings.Type.TELEGRAM, path(ChannelSettings.Type.TELEGRAM) + "9"), "text")
                        .error())
                .contains("HTTP status 400; check the chat_id");
    }

    @Test
    void gotifyTakesTheServersUrlAndAToken() throws InterruptedException {
        for (String path : List.of("/gotify", "/gotify/", "/gotify/message")) {
            assertThat(send(channel(ChannelSettings.Type.GOTIFY, path).setToken(SECRET), "text"))
                    .isEqualTo(SendResult.SUCCESS);
        }
        assertThat(servers.messages.getLast().request().text("title")).isEqualTo(TITLE);
        assertThat(servers.messages.getLast().request().number("priority")).isEqualTo(8);
    }

    private static String path(ChannelSettings.Type type) {
        return Objects.requireNonNull(PATHS.get(type));
    }

    private ChannelSettings.Builder channel(ChannelSettings.Type type, String path) {
        return ChannelSettings.newBuilder().setType(type).setUrl(servers.url(path));
    }

    private static SendResult send(ChannelSettings.Builder channel, String body) throws InterruptedException {
        ChannelValidation.validate(ClusterState.empty(), "chat", channel.build());
        return new NotificationSender(new HostCertificates(Map.of()))
                .send(
                        channel.build(),
                        NotificationText.message(
                                Notification.Event.PROBLEM,
                                Notification.Severity.CRITICAL,
                                TITLE,
                                body,
                                Instant.EPOCH));
    }
}
