package io.skep.apitypes.notification;

import io.skep.apitypes.json.JsonName;
import io.skep.apitypes.json.OmitEmpty;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a notification channel. Only the type and the URL are always required.
 *
 * @param type {@code ntfy}, {@code gotify}, {@code discord}, {@code slack}, {@code telegram}, {@code webhook},
 *     {@code smtp} or {@code heartbeat}
 * @param url where messages are sent
 * @param token a bearer token
 * @param username the user for SMTP or HTTP basic authentication
 * @param password that user's password
 * @param from the sender of mails
 * @param to the recipients of mails
 * @param caCertificate the server's CA certificate in PEM, if the managers do not trust it
 * @param delaySeconds how long a problem must last before it is sent (default: 120)
 * @param backups for a heartbeat, whether to send it only while the backups are current
 */
public record ChannelRequest(
        String type,
        String url,
        String token,
        String username,
        String password,
        String from,
        List<String> to,
        @JsonName("CACert") String caCertificate,
        @Nullable Long delaySeconds,
        @OmitEmpty boolean backups) {

    /** Omits the credentials and the URL, which may be one. */
    @Override
    public String toString() {
        return type + " channel";
    }
}
