package io.skep.control.status.notification;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.store.ClusterState;
import io.skep.wire.ChannelSettings;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ChatUrlsTest {
    private static ChannelSettings.Builder channel(ChannelSettings.Type type, String path) {
        return ChannelSettings.newBuilder().setType(type).setUrl("https://chat.test" + path);
    }

    @ParameterizedTest
    @CsvSource({
        "WEBHOOK, /api/v10/webhooks/123/a-b_c?thread_id=1, DISCORD",
        "WEBHOOK, /bot123%3Aabc/sendmessage?chat_id=%40news, TELEGRAM",
        "WEBHOOK, /message?token=abc, GOTIFY",
        "WEBHOOK, '', WEBHOOK",
        "WEBHOOK, /api/webhook/skep, WEBHOOK",
        "WEBHOOK, /api/webhooks/skep/abc, WEBHOOK",
        "WEBHOOK, /services/alerts/skep/abc, WEBHOOK",
        "WEBHOOK, /message, WEBHOOK",
        "WEBHOOK, /message?token=abc&from=skep, WEBHOOK",
        "HEARTBEAT, /message?token=abc, HEARTBEAT"
    })
    void onlyAServicesOwnUrlChangesAWebhooksFormat(
            ChannelSettings.Type type, String path, ChannelSettings.Type effective) {
        assertThat(ChatUrls.effectiveType(channel(type, path).build())).isEqualTo(effective);
    }

    @ParameterizedTest
    @CsvSource({
        "DISCORD, /api/webhooks/1/honey, honey, its token is part of the URL",
        "SLACK, /, '', the whole URL of the webhook",
        "TELEGRAM, /bot1:honey?chat_id=1, '', /botTOKEN/sendMessage?chat_id=CHAT",
        "TELEGRAM, /bot1:honey/sendMessage?chat_id=, '', /botTOKEN/sendMessage?chat_id=CHAT",
        "TELEGRAM, /bot1:honey/sendMessage?chat_id=1&parse_mode=HTML, '', can have only the parameters",
        "GOTIFY, /honey, '', an application's token",
        "GOTIFY, /message?token=honey, honey, an application's token"
    })
    void rejectsAChannelThatCannotWorkWithoutQuotingIt(
            ChannelSettings.Type type, String path, String token, String error) {
        assertThatThrownBy(() -> ChannelValidation.validate(
                        ClusterState.empty(),
                        "chat",
                        channel(type, path).setToken(token).build()))
                .hasMessageContaining(error)
                .hasMessageNotContaining("honey");
    }
}
