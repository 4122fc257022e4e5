package io.skep.provision.inventory;

import io.skep.yaml.YamlException;
import io.skep.yaml.YamlValue;
import io.skep.yaml.YamlValue.Mapping;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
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
        @Nullable Map<String, ApiSettings> notifications,
        @Nullable ApiSettings updates,
        @Nullable Map<String, ApiSettings> stacks) {
    private static final Pattern NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9_.-]{0,62}");
    private static final Pattern URL_WITH_CREDENTIALS = Pattern.compile("(?i)^(https?://|[a-z+]+://[^/@:]*:)[^/@]*@");

    private interface EntryParser {
        ApiSettings parse(Mapping entry) throws YamlException;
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

    private static @Nullable Map<String, ApiSettings> byName(Mapping top, String key, EntryParser parser)
            throws YamlException {
        YamlValue section = top.get(key);
        if (section == null) {
            return null;
        }
        Map<String, ApiSettings> entries = new LinkedHashMap<>();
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

    private static ApiSettings channel(Mapping channel) throws YamlException {
        ApiSettings settings = new ApiSettings(channel)
                .value("type", "Type", AutomationSections::channelType)
                .value("url", "URL", AutomationSections::url)
                .lineFile("url-file", "URL")
                .lineFile("token-file", "Token")
                .text("username", "Username")
                .lineFile("password-file", "Password")
                .text("from", "From")
                .value("to", "To", value -> texts(value, "a recipient"))
                .file("ca-cert-file", "CACert")
                .seconds("delay", "DelaySeconds")
                .checked("type");
        if ((channel.get("url") == null) == (channel.get("url-file") == null)) {
            throw channel.position().error("a notification channel needs either url or url-file");
        }
        return settings;
    }

    private static ApiSettings defaults(Mapping updates) throws YamlException {
        return new ApiSettings(updates)
                .text("window", "window")
                .text("timezone", "timezone")
                .text("min-age", "min-age")
                .text("interval", "interval")
                .text("timeout", "timeout")
                .checked();
    }

    private static ApiSettings stack(Mapping stack) throws YamlException {
        return new ApiSettings(stack)
                .value("url", "URL", AutomationSections::url)
                .text("branch", "Branch")
                .text("path", "Path")
                .value("compose-files", "ComposeFiles", value -> texts(value, "a Compose file"))
                .seconds("interval", "IntervalSeconds")
                .seconds("timeout", "TimeoutSeconds")
                .value("safe", "NoSafe", value -> !flag(value, "safe"))
                .text("username", "Username")
                .lineFile("token-file", "Token")
                .value("allow-http-token", "AllowHTTPToken", value -> flag(value, "allow-http-token"))
                .file("ca-cert-file", "CACert")
                .file("ssh-key-file", "SSHKey")
                .file("known-hosts-file", "SSHKnownHosts")
                .file("env-file", "EnvFile")
                .registryLogins("registry-logins", "RegistryLogins")
                .checked("url");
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
