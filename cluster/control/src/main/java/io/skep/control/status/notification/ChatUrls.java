package io.skep.control.status.notification;

import io.skep.wire.ChannelSettings;
import java.net.URI;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;

/** The URLs of Discord, Slack, Telegram and Gotify. Only the path and the query count, as a relay may have any host. */
public final class ChatUrls {
    private static final Pattern DISCORD = Pattern.compile("/api(/v\\d+)?/webhooks/\\d+/[\\w-]+/?");
    private static final Pattern SLACK = Pattern.compile("/services/T\\w+/B\\w+/[\\w-]+/?");
    private static final Pattern TELEGRAM = Pattern.compile("(?i)/bot\\d+:[\\w-]+/sendMessage");

    private ChatUrls() {}

    /** Returns the type whose format a valid channel gets. These services reject that of {@code webhook}. */
    public static ChannelSettings.Type effectiveType(ChannelSettings settings) {
        if (settings.getType() != ChannelSettings.Type.WEBHOOK) {
            return settings.getType();
        }
        URI url = URI.create(settings.getUrl());
        if (DISCORD.matcher(url.getPath()).matches()) {
            return ChannelSettings.Type.DISCORD;
        }
        if (SLACK.matcher(url.getPath()).matches()) {
            return ChannelSettings.Type.SLACK;
        }
        if (isTelegram(url)) {
            return ChannelSettings.Type.TELEGRAM;
        }
        return url.getPath().endsWith("/message") && query(url).keySet().equals(Set.of("token"))
                ? ChannelSettings.Type.GOTIFY
                : ChannelSettings.Type.WEBHOOK;
    }

    static boolean isTelegram(URI url) {
        return TELEGRAM.matcher(url.getPath()).matches();
    }

    /** Returns the decoded parameters that have a value. */
    public static Map<String, String> query(URI url) {
        Map<String, String> parameters = new TreeMap<>();
        if (url.getRawQuery() != null) {
            for (String parameter : url.getRawQuery().split("&", -1)) {
                String[] parts = parameter.split("=", 2);
                if (parts.length == 2 && !parts[1].isEmpty()) {
                    parameters.put(parts[0], URLDecoder.decode(parts[1], StandardCharsets.UTF_8));
                }
            }
        }
        return parameters;
    }
}
