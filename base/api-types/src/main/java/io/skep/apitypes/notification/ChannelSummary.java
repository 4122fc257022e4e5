package io.skep.apitypes.notification;

import io.skep.apitypes.json.OmitEmpty;
import java.util.List;

/**
 * A notification channel.
 *
 * @param name its name
 * @param type {@code ntfy}, {@code gotify}, {@code discord}, {@code slack}, {@code telegram}, {@code webhook},
 *     {@code smtp} or {@code heartbeat}
 * @param target its URL without the path
 * @param to the recipients of mails
 * @param delaySeconds how long a problem must last before it is sent
 * @param backups whether a heartbeat is sent only while the backups are current
 * @param pending the number of undelivered messages
 * @param lastSent the RFC 3339 time of the last delivery, or empty
 * @param error why the last delivery failed, or empty
 */
public record ChannelSummary(
        String name,
        String type,
        String target,
        List<String> to,
        long delaySeconds,
        @OmitEmpty boolean backups,
        int pending,
        String lastSent,
        String error) {}
