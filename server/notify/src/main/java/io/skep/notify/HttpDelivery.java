package io.skep.notify;

import io.skep.control.status.notification.ChatUrls;
import io.skep.http.JsonText;
import io.skep.wire.ChannelSettings;
import io.skep.wire.Notification;
import java.io.IOException;
import java.io.OutputStream;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Base64;
import java.util.Map;
import java.util.TreeMap;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLSocketFactory;

/** Posts a message, or calls a heartbeat URL. All text travels as JSON, never in a header. */
final class HttpDelivery {
    private HttpDelivery() {}

    static void send(ChannelSettings settings, Notification message, SSLSocketFactory sockets, Duration timeout)
            throws IOException {
        URI url = URI.create(URI.create(settings.getUrl()).toASCIIString());
        ChannelSettings.Type type = ChatUrls.effectiveType(settings);
        JsonPost post = type == ChannelSettings.Type.HEARTBEAT ? null : JsonPost.of(type, url, message);
        HttpURLConnection connection =
                (HttpURLConnection) (post == null ? url : post.url()).toURL().openConnection();
        try {
            if (connection instanceof HttpsURLConnection secure) {
                secure.setSSLSocketFactory(sockets);
            }
            connection.setConnectTimeout((int) timeout.toMillis());
            connection.setReadTimeout((int) timeout.toMillis());
            // A redirect would drop the body, or pass the credentials to another host.
            connection.setInstanceFollowRedirects(false);
            connection.setRequestProperty("User-Agent", "skep");
            connection.setRequestProperty("Connection", "close");
            authorize(connection, settings);
            if (post != null) {
                post(connection, post.body());
            }
            check(type, connection.getResponseCode());
        } finally {
            connection.disconnect();
        }
    }

    private static void authorize(HttpURLConnection connection, ChannelSettings settings) {
        if (!settings.getToken().isEmpty() && settings.getType() == ChannelSettings.Type.GOTIFY) {
            connection.setRequestProperty("X-Gotify-Key", settings.getToken());
        } else if (!settings.getToken().isEmpty()) {
            connection.setRequestProperty("Authorization", "Bearer " + settings.getToken());
        } else if (!settings.getUsername().isEmpty()) {
            byte[] login = (settings.getUsername() + ":" + settings.getPassword()).getBytes(StandardCharsets.UTF_8);
            connection.setRequestProperty(
                    "Authorization", "Basic " + Base64.getEncoder().encodeToString(login));
        }
    }

    private static void post(HttpURLConnection connection, Map<String, Object> json) throws IOException {
        byte[] body = JsonText.compact(new TreeMap<>(json)).getBytes(StandardCharsets.UTF_8);
        connection.setRequestProperty("Content-Type", "application/json");
        connection.setDoOutput(true);
        connection.setFixedLengthStreamingMode(body.length);
        try (OutputStream out = connection.getOutputStream()) {
            out.write(body);
        }
    }

    /** Ignores the response's body, which may repeat the secret path. */
    private static void check(ChannelSettings.Type type, int status) throws IOException {
        if (status < 0) {
            throw new IOException("the response is not HTTP; check the URL's scheme and port");
        }
        if (status / 100 != 2) {
            throw new IOException("HTTP status " + status + advice(type, status));
        }
    }

    private static String advice(ChannelSettings.Type type, int status) {
        return switch (status) {
            case 301, 302, 303, 307, 308 -> "; redirects are not followed, so use the final URL";
            case 400, 401, 403, 404, 405, 410 ->
                switch (type) {
                    case DISCORD, SLACK ->
                        "; check that the webhook and its channel still exist, and the token in the URL";
                    case TELEGRAM ->
                        status == 400 || status == 403
                                ? "; check the chat_id, and start a chat with the bot or add it to the group"
                                : "; check the bot's token in the URL";
                    case GOTIFY -> "; check the URL, and that the token is an application's";
                    default ->
                        status == 401 || status == 403
                                ? "; check the token, or the username and the password"
                                : "; check the URL and the channel's type";
                };
            case 429 -> "; the server's rate limit is reached";
            default -> "";
        };
    }
}
