package io.skep.control.status.notification;

import io.skep.common.Times;
import io.skep.common.text.ControlCharacters;
import io.skep.wire.Notification;
import io.skep.wire.Notification.Event;
import io.skep.wire.Notification.Severity;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.List;
import java.util.stream.Collectors;

/** Formats messages as plain text of a size that every channel accepts. */
public final class NotificationText {
    private static final int TITLE_BYTES_MAX = 200;
    private static final int LINE_BYTES_MAX = 500;
    private static final int DETAILS_BYTES_MAX = 1500;

    /** ntfy rejects more than 4,096 bytes, or 8,192 as JSON. */
    private static final int BODY_BYTES_MAX = 3500;

    private NotificationText() {}

    /**
     * Describes a problem. Long details are cut, so that the fix remains.
     *
     * @param fixes each has one line of advice, then one command per line
     */
    public static String describe(String headline, List<String> details, List<String> fixes) {
        StringBuilder text = new StringBuilder(line(headline));
        text.append(cut(
                details.stream()
                        .flatMap(String::lines)
                        .map(detail -> "\n  " + line(detail))
                        .collect(Collectors.joining()),
                DETAILS_BYTES_MAX));
        for (String fix : fixes) {
            if (!fix.isBlank()) {
                text.append(fix.lines().map(NotificationText::line).collect(Collectors.joining("\n  ", "\nFix: ", "")));
            }
        }
        return text.toString();
    }

    public static Notification message(Event event, Severity severity, String title, String body, Instant now) {
        return Notification.newBuilder()
                .setEvent(event)
                .setSeverity(severity)
                .setTitle(title(title))
                .setBody(cut(body, BODY_BYTES_MAX))
                .setTime(Times.of(now))
                .build();
    }

    /** Mail clients and ntfy would decode an RFC 2047 word in a title, which starts with {@code =?}. */
    static String title(String text) {
        return cut(line(text).replace("=?", "= ?"), TITLE_BYTES_MAX);
    }

    /** Returns the text as one line of limited length, without control characters. */
    public static String line(String text) {
        return cut(ControlCharacters.escape(text.strip().replaceAll("[\\r\\n\\t]+", " ")), LINE_BYTES_MAX);
    }

    private static String cut(String text, int bytesMax) {
        byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
        if (bytes.length <= bytesMax) {
            return text;
        }
        int end = bytesMax - 3;
        while ((bytes[end] & 0xc0) == 0x80) {
            end--;
        }
        return new String(bytes, 0, end, StandardCharsets.UTF_8) + "...";
    }
}
