package io.skep.notify;

import io.skep.http.JsonText;
import io.skep.wire.ChannelSettings;
import io.skep.wire.Notification;
import java.io.IOException;
import java.io.OutputStream;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.Base64;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLSocketFactory;

/** Sends to ntfy, a webhook or a heartbeat URL. All text travels as JSON, never in a header. */
final class HttpDelivery {
    private HttpDelivery() {}

    static void send(ChannelSettings settings, Notification message, SSLSocketFactory sockets, Duration timeout)
            throws IOException {
        URI url = URI.create(URI.create(settings.getUrl()).toASCIIString());
        boolean ntfy = settings.getType() == ChannelSettings.Type.NTFY;
        HttpURLConnection connection =
                (HttpURLConnection) (ntfy ? url.resolve(".") : url).toURL().openConnection();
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
            if (settings.getType() != ChannelSettings.Type.HEARTBEAT) {
                post(connection, ntfy ? ntfyJson(url, message) : webhookJson(message));
            }
            check(connection.getResponseCode());
        } finally {
            connection.disconnect();
        }
    }

    private static void authorize(HttpURLConnection connection, ChannelSettings settings) {
        if (!settings.getToken().isEmpty()) {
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

    private static Map<String, Object> ntfyJson(URI url, Notification message) {
        String path = url.getPath();
        return Map.of(
                "topic", path.substring(path.lastIndexOf('/') + 1),
                "title", message.getTitle(),
                "message", message.getBody(),
                "priority", message.getSeverity() == Notification.Severity.CRITICAL ? 4 : 3);
    }

    private static Map<String, Object> webhookJson(Notification message) {
        return Map.of(
                "id", message.getId(),
                "event", message.getEvent().name().toLowerCase(Locale.ROOT),
                "severity", message.getSeverity().name().toLowerCase(Locale.ROOT),
                "title", message.getTitle(),
                "body", message.getBody(),
                "time", Instant.ofEpochSecond(message.getTime().getSeconds()).toString());
    }

    /** Ignores the response's body, which may repeat the secret path. */
    private static void check(int status) throws IOException {
        if (status < 0) {
            throw new IOException("the response is not HTTP; check the URL's scheme and port");
        }
        if (status / 100 != 2) {
            throw new IOException("HTTP status " + status
                    + switch (status) {
                        case 301, 302, 303, 307, 308 -> "; redirects are not followed, so use the final URL";
                        case 401, 403 -> "; check the token, or the username and the password";
                        case 400, 404, 405 -> "; check the URL and the channel's type";
                        case 429 -> "; the server's rate limit is reached";
                        default -> "";
                    });
        }
    }
}
