package io.skep.provision.inventory;

import io.skep.apitypes.follow.FollowRequest;
import io.skep.apitypes.notification.ChannelRequest;
import io.skep.apitypes.update.ImageUpdateDefaults;
import io.skep.provision.inventory.ApiSettings.Value;
import io.skep.yaml.YamlException;
import io.skep.yaml.YamlValue;
import io.skep.yaml.YamlValue.Mapping;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The keys of {@code cluster.yaml} for unattended operation. Each is null if the file leaves that part of the cluster
 * as it is.
 *
 * @param registry whether the cluster registry runs, which followed stacks need for their builds
 * @param notifications the channels by name
 * @param updates the defaults of image updates
 * @param stacks the followed stacks by name
 */
public record AutomationSections(
        @Nullable Boolean registry,
        @Nullable Map<String, ApiSettings<ChannelRequest>> notifications,
        @Nullable ApiSettings<ImageUpdateDefaults> updates,
        @Nullable Map<String, ApiSettings<FollowRequest>> stacks) {
    private static final Pattern NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9_.-]{0,62}");
    private static final Pattern URL_WITH_CREDENTIALS = Pattern.compile("(?i)^(https?://|[a-z+]+://[^/@:]*:)[^/@]*@");

    private interface EntryParser<T> {
        ApiSettings<T> parse(Mapping entry) throws YamlException;
    }

    public boolean followsStacks() {
        return stacks != null && !stacks.isEmpty();
    }

    static AutomationSections parse(Mapping top) throws YamlException {
        YamlValue registry = top.get("registry");
        YamlValue updates = top.get("updates");
        return new AutomationSections(
                registry == null ? null : flag(registry, "registry"),
                byName(top, "notifications", AutomationSections::channel),
                updates == null ? null : defaults(updates.asMapping("updates")),
                byName(top, "stacks", AutomationSections::stack));
    }

    private static <T> @Nullable Map<String, ApiSettings<T>> byName(Mapping top, String key, EntryParser<T> parser)
            throws YamlException {
        YamlValue section = top.get(key);
        if (section == null) {
            return null;
        }
        Map<String, ApiSettings<T>> entries = new LinkedHashMap<>();
        for (Map.Entry<String, YamlValue.Member> entry :
                section.asMapping(key).members().entrySet()) {
            String name = entry.getKey();
            if (!NAME.matcher(name).matches()) {
                throw entry.getValue()
                        .position()
                        .error("invalid name \"" + name
                                + "\": expected up to 63 letters, digits, dots, hyphens and underscores");
            }
            entries.put(name, parser.parse(entry.getValue().value().asMapping(name)));
        }
        return entries;
    }

    private static ApiSettings<ChannelRequest> channel(Mapping channel) throws YamlException {
        SettingsMapping keys = new SettingsMapping(channel);
        String type = keys.value("type", AutomationSections::channelType).orElse("");
        Optional<String> url = keys.value("url", AutomationSections::url);
        Value<String> urlFile = keys.lineFile("url-file");
        Value<String> token = keys.lineFile("token-file");
        String username = keys.text("username").orElse("");
        Value<String> password = keys.lineFile("password-file");
        String from = keys.text("from").orElse("");
        List<String> to = keys.value("to", value -> texts(value, "a recipient")).orElse(List.of());
        Value<String> caCert = keys.file("ca-cert-file");
        Long delaySeconds = keys.seconds("delay").orElse(null);
        boolean backups = keys.value("backups", value -> flag(value, "backups")).orElse(false);
        ApiSettings<ChannelRequest> settings = keys.checked(
                () -> new ChannelRequest(
                        type,
                        url.orElse(urlFile.read()),
                        token.read(),
                        username,
                        password.read(),
                        from,
                        to,
                        caCert.read(),
                        delaySeconds,
                        backups),
                "type");
        if ((channel.get("url") == null) == (channel.get("url-file") == null)) {
            throw channel.position().error("a notification channel needs either url or url-file");
        }
        return settings;
    }

    private static ApiSettings<ImageUpdateDefaults> defaults(Mapping updates) throws YamlException {
        SettingsMapping keys = new SettingsMapping(updates);
        String window = keys.text("window").orElse(null);
        String timezone = keys.text("timezone").orElse(null);
        String minAge = keys.text("min-age").orElse(null);
        String interval = keys.text("interval").orElse(null);
        String timeout = keys.text("timeout").orElse(null);
        return keys.checked(() -> new ImageUpdateDefaults(interval, minAge, timeout, timezone, window));
    }

    private static ApiSettings<FollowRequest> stack(Mapping stack) throws YamlException {
        SettingsMapping keys = new SettingsMapping(stack);
        String url = keys.value("url", AutomationSections::url).orElse("");
        String branch = keys.text("branch").orElse("");
        String path = keys.text("path").orElse("");
        List<String> composeFiles = keys.value("compose-files", value -> texts(value, "a Compose file"))
                .orElse(List.of());
        int intervalSeconds = saturated(keys.seconds("interval").orElse(0L));
        int timeoutSeconds = saturated(keys.seconds("timeout").orElse(0L));
        boolean safe = keys.value("safe", value -> flag(value, "safe")).orElse(true);
        String username = keys.text("username").orElse("");
        Value<String> token = keys.lineFile("token-file");
        boolean allowHttpToken = keys.value("allow-http-token", value -> flag(value, "allow-http-token"))
                .orElse(false);
        Value<String> caCert = keys.file("ca-cert-file");
        Value<String> sshKey = keys.file("ssh-key-file");
        Value<String> knownHosts = keys.file("known-hosts-file");
        Value<String> envFile = keys.file("env-file");
        Value<Map<String, String>> logins = keys.registryLogins("registry-logins");
        return keys.checked(
                () -> new FollowRequest(
                        url,
                        branch,
                        path,
                        composeFiles,
                        intervalSeconds,
                        timeoutSeconds,
                        !safe,
                        allowHttpToken,
                        username,
                        token.read(),
                        caCert.read(),
                        sshKey.read(),
                        knownHosts.read(),
                        envFile.read(),
                        logins.read()),
                "url");
    }

    /** A cast could wrap around to a value that the manager accepts. */
    private static int saturated(long seconds) {
        return Math.clamp(seconds, Integer.MIN_VALUE, Integer.MAX_VALUE);
    }

    private static String channelType(YamlValue value) throws YamlException {
        String type = value.asText("type").toLowerCase(Locale.ROOT);
        if (!type.matches("ntfy|gotify|discord|slack|telegram|webhook|smtp|heartbeat")) {
            throw value.position()
                    .error("invalid type \"" + type
                            + "\": expected ntfy, gotify, discord, slack, telegram, webhook, smtp or heartbeat");
        }
        return type;
    }

    private static String url(YamlValue value) throws YamlException {
        String url = value.asText("url");
        if (URL_WITH_CREDENTIALS.matcher(url).find()) {
            throw value.position()
                    .error("the url contains credentials; set them with username, and token-file or password-file");
        }
        return url;
    }

    private static List<String> texts(YamlValue value, String what) throws YamlException {
        List<String> texts = new ArrayList<>();
        for (YamlValue item : value instanceof YamlValue.Sequence list ? list.items() : List.of(value)) {
            texts.add(item.asText(what));
        }
        return texts;
    }

    private static boolean flag(YamlValue value, String key) throws YamlException {
        if (value.toJson() instanceof Boolean flag) {
            return flag;
        }
        throw value.position().error("invalid " + key + ": expected true or false");
    }
}
