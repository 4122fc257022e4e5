package io.skep.notify;

import io.skep.control.status.notification.ChatUrls;
import io.skep.wire.ChannelSettings;
import io.skep.wire.Notification;
import java.net.URI;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A message in the format of its channel's server. The text quotes names and errors that users control, so each format
 * turns off its service's markup, mentions and link previews.
 */
record JsonPost(URI url, Map<String, Object> body) {
    private static final int DISCORD_LENGTH_MAX = 2000;
    private static final int DISCORD_SUPPRESS_EMBEDS = 1 << 2;
    private static final String FENCE = "```";
    private static final String ZERO_WIDTH_SPACE = "\u200b";
    private static final String OMISSION = "\n...\n";

    static JsonPost of(ChannelSettings.Type type, URI url, Notification message) {
        return switch (type) {
            case NTFY -> ntfy(url, message);
            case DISCORD -> discord(url, message);
            case SLACK -> slack(url, message);
            case TELEGRAM -> telegram(url, message);
            case GOTIFY -> gotify(url, message);
            default -> webhook(url, message);
        };
    }

    private static JsonPost webhook(URI url, Notification message) {
        return new JsonPost(
                        url,
                        Map.of(
                                "id", message.getId(),
                                "event", message.getEvent().name().toLowerCase(Locale.ROOT),
                                "severity", message.getSeverity().name().toLowerCase(Locale.ROOT),
                                "title", message.getTitle(),
                                "body", message.getBody(),
                                "time",
                                        Instant.ofEpochSecond(message.getTime().getSeconds())
                                                .toString()))
                .withLink("url", message);
    }

    private static JsonPost ntfy(URI url, Notification message) {
        String path = url.getPath();
        return new JsonPost(
                        url.resolve("."),
                        Map.of(
                                "topic", path.substring(path.lastIndexOf('/') + 1),
                                "title", message.getTitle(),
                                "message", message.getBody(),
                                "priority", isCritical(message) ? 4 : 3))
                .withLink("click", message);
    }

    /** Discord has no plain text, so this is a code block. Without {@code wait}, it does not report a lost message. */
    private static JsonPost discord(URI url, Notification message) {
        String text = text(message).replaceAll("`(?=`)", "`" + ZERO_WIDTH_SPACE);
        String start = FENCE + "\n";
        String end = "\n" + FENCE + linkLine(message);
        String content = start + shorten(text, DISCORD_LENGTH_MAX - start.length() - end.length()) + end;
        String query = url.getRawQuery() == null ? "" : url.getRawQuery() + "&";
        return new JsonPost(
                ChatUrls.query(url).containsKey("wait") ? url : onServer(url, url.getRawPath(), query + "wait=true"),
                Map.of(
                        "content", content,
                        "allowed_mentions", Map.of("parse", List.of()),
                        "flags", DISCORD_SUPPRESS_EMBEDS));
    }

    /** Leaves out the middle, because the fix is at the end. */
    private static String shorten(String text, int lengthMax) {
        if (text.length() <= lengthMax) {
            return text;
        }
        int half = (lengthMax - OMISSION.length()) / 2;
        int headEnd = half - (Character.isLowSurrogate(text.charAt(half)) ? 1 : 0);
        int tailStart = text.length() - half + (Character.isLowSurrogate(text.charAt(text.length() - half)) ? 1 : 0);
        return text.substring(0, headEnd) + OMISSION + text.substring(tailStart);
    }

    /** Slack reads mentions and links in angle brackets, even without {@code mrkdwn}. */
    private static JsonPost slack(URI url, Notification message) {
        String text = text(message).replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;");
        return new JsonPost(
                url,
                Map.of(
                        "text",
                        text + linkLine(message),
                        "mrkdwn",
                        false,
                        "link_names",
                        false,
                        "unfurl_links",
                        false,
                        "unfurl_media",
                        false));
    }

    /** Telegram finds mentions and commands in plain text too, but not in a {@code pre} entity. */
    private static JsonPost telegram(URI url, Notification message) {
        String text = text(message);
        Map<String, Object> body = new HashMap<>(Map.of(
                "text",
                text + linkLine(message),
                "entities",
                List.of(Map.of("type", "pre", "offset", 0, "length", text.length())),
                "link_preview_options",
                Map.of("is_disabled", true)));
        ChatUrls.query(url).forEach((name, value) -> {
            switch (name) {
                case "chat_id" -> body.put(name, value);
                case "message_thread_id" -> body.put(name, value.matches("[0-9]{1,18}") ? Long.valueOf(value) : value);
                case "disable_notification" -> body.put(name, value.matches("(?i)true|yes|1"));
                default -> {}
            }
        });
        // A text or parse_mode in the query would override the body.
        return new JsonPost(onServer(url, url.getRawPath(), null), body);
    }

    /** Gotify's app makes a sound from priority 4, and pops up from 8. */
    private static JsonPost gotify(URI url, Notification message) {
        String server = url.getRawPath().replaceFirst("(/message)?/?$", "");
        Map<String, Object> extras = new HashMap<>(Map.of("client::display", Map.of("contentType", "text/plain")));
        if (!message.getUrl().isEmpty()) {
            extras.put("client::notification", Map.of("click", Map.of("url", message.getUrl())));
        }
        return new JsonPost(
                onServer(url, server + "/message", url.getRawQuery()),
                Map.of(
                        "title",
                        message.getTitle(),
                        "message",
                        message.getBody() + linkLine(message),
                        "priority",
                        isCritical(message) ? 8 : 5,
                        "extras",
                        extras));
    }

    private JsonPost withLink(String field, Notification message) {
        Map<String, Object> linked = new HashMap<>(body);
        if (!message.getUrl().isEmpty()) {
            linked.put(field, message.getUrl());
        }
        return new JsonPost(url, linked);
    }

    /** It belongs after a code block, in which it could not be clicked. */
    private static String linkLine(Notification message) {
        return message.getUrl().isEmpty() ? "" : "\n" + message.getUrl();
    }

    /** For the services without titles. Most bodies begin with theirs. */
    private static String text(Notification message) {
        String body = message.getBody();
        return (body.startsWith(message.getTitle()) ? body : message.getTitle() + "\n" + body).strip();
    }

    private static boolean isCritical(Notification message) {
        return message.getSeverity() == Notification.Severity.CRITICAL;
    }

    private static URI onServer(URI url, String rawPath, @Nullable String rawQuery) {
        return URI.create(
                url.getScheme() + "://" + url.getRawAuthority() + rawPath + (rawQuery == null ? "" : "?" + rawQuery));
    }
}
