package io.skep.provision.inventory;

import io.skep.common.label.SkepLabel;
import io.skep.common.network.FloatingAddressSyntax;
import io.skep.common.network.Subnet;
import io.skep.common.text.DurationText;
import io.skep.config.DaemonJsonCheck;
import io.skep.http.JsonText;
import io.skep.provision.inventory.InventoryHost.EngineKind;
import io.skep.provision.inventory.InventoryHost.Role;
import io.skep.provision.ssh.CanonicalAddress;
import io.skep.provision.ssh.SshTarget;
import io.skep.yaml.YamlException;
import io.skep.yaml.YamlPosition;
import io.skep.yaml.YamlReader;
import io.skep.yaml.YamlValue;
import io.skep.yaml.YamlValue.Mapping;
import io.skep.yaml.YamlValue.Member;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.LocalTime;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Reads and validates {@code cluster.yaml}. Every error names the file and the line. */
public final class InventoryReader {
    public static final int HOSTS_MAX = 500;

    /** The cluster name is used for a directory and for docker contexts, where {@code default} is reserved. */
    private static final Pattern NAME = Pattern.compile("(?!default$)[a-zA-Z0-9][a-zA-Z0-9_.-]{1,62}");

    private static final Pattern URL_WITH_PASSWORD = Pattern.compile("://[^/@:\\s]{0,256}:[^/@\\s]{1,256}@");
    private static final Set<String> TLS_KEYS = Set.of("tls", "tlsverify", "tlscacert", "tlscert", "tlskey");

    private InventoryReader() {}

    public static Inventory read(Path file) throws IOException {
        try {
            return parse(YamlReader.read(file));
        } catch (NoSuchFileException e) {
            throw new IOException(
                    file
                            + " does not exist; create it with \"skep cluster init HOST...\", fetch a cluster's with \"skep cluster connect HOST\", or name another with -f",
                    e);
        }
    }

    /** Reads a file with the copies of its {@link NamedFiles}, whose directory depends on the cluster's name. */
    public static Inventory read(Path file, Function<String, Path> copies) throws IOException {
        Path directory = copies.apply(read(file).name());
        return parse(NamedFiles.withCopies(YamlReader.read(file), directory));
    }

    /** Reads the content of a file, which error messages call {@code name}. */
    public static Inventory read(String name, byte[] content) throws IOException {
        return parse(YamlReader.parse(name, content));
    }

    /** Returns why a cluster name is invalid, or null if it is valid. */
    public static @Nullable String nameError(String name) {
        return NAME.matcher(name).matches()
                ? null
                : "invalid name \"" + name + "\": expected 2 to 63 letters, digits, dots, hyphens and underscores,"
                        + " other than \"default\"";
    }

    static Inventory parse(YamlValue document) throws YamlException {
        Mapping top = document.asMapping("the file");
        top.allowOnly(List.of(
                "name",
                "user",
                "hosts",
                "daemon",
                "lan-domain",
                "floating-address",
                "proxy",
                "volume-policy",
                "backup",
                "storage",
                "registry",
                "notifications",
                "updates",
                "stacks"));
        String name = top.require("name").asText("name");
        String nameError = nameError(name);
        if (nameError != null) {
            throw top.require("name").position().error(nameError);
        }
        Map<String, Object> daemon = daemon(top.get("daemon"), EngineKind.SKEP);
        YamlValue domain = top.get("lan-domain");
        if (domain != null) {
            String text = domain.asText("lan-domain");
            if (!text.matches("[A-Za-z0-9][A-Za-z0-9.-]{0,252}")) {
                throw domain.position().error("invalid lan-domain \"" + text + "\": expected a domain such as home");
            }
            daemon.put("lan-domain", text);
        }
        YamlValue backup = top.get("backup");
        List<InventoryHost> hosts = hosts(top.require("hosts"), defaultUser(top.get("user")));
        StorageSection storage = null;
        if (top.get("storage") != null) {
            storage = StorageSection.parse(top.require("storage").asMapping("storage"), hosts);
            if (daemon.put("shared-volume-root", storage.path()) != null) {
                throw top.require("storage")
                        .position()
                        .error("storage sets shared-volume-root; remove that from daemon");
            }
        }
        return new Inventory(
                name,
                hosts,
                daemon,
                choice(top, "volume-policy", "pinned", "docker"),
                floatingAddress(top.get("floating-address"), hosts),
                top.get("proxy") == null ? null : ProxySection.parse(top.require("proxy")),
                backup == null ? null : backup(backup.asMapping("backup")),
                storage,
                AutomationSections.parse(top));
    }

    private static String floatingAddress(@Nullable YamlValue value, List<InventoryHost> hosts) throws YamlException {
        if (value == null) {
            return "";
        }
        String address = value.asText("floating-address");
        try {
            var _ = FloatingAddressSyntax.parse(address);
        } catch (IllegalArgumentException e) {
            throw value.position().error(String.valueOf(e.getMessage()));
        }
        if (hosts.stream()
                .anyMatch(
                        host -> host.name().equals(address) || host.advertise().equals(address))) {
            throw value.position()
                    .error("floating-address " + address + " is the address of a host; choose an unused address");
        }
        return address;
    }

    /** Returns the ssh user of the hosts that name none; empty for ssh's default. */
    public static String defaultUser(Path file) throws IOException {
        return defaultUser(YamlReader.read(file).asMapping("the file").get("user"));
    }

    private static String defaultUser(@Nullable YamlValue value) throws YamlException {
        if (value == null) {
            return "";
        }
        String user = value.asText("user");
        try {
            SshTarget.checkUser(user);
        } catch (IllegalArgumentException e) {
            throw value.position().error(String.valueOf(e.getMessage()));
        }
        return user;
    }

    private static List<InventoryHost> hosts(YamlValue value, String defaultUser) throws YamlException {
        List<YamlValue> items = value.asList("hosts");
        if (items.size() > HOSTS_MAX) {
            throw value.position().error("the file exceeds the limit of " + HOSTS_MAX + " hosts");
        }
        List<InventoryHost> hosts = new ArrayList<>();
        Map<String, YamlPosition> seen = new HashMap<>();
        for (YamlValue item : items) {
            InventoryHost host = host(
                    item instanceof YamlValue.Scalar
                            ? new Mapping(item.position(), Map.of("address", new Member(item.position(), item)))
                            : item.asMapping("a host"),
                    defaultUser);
            YamlPosition first = seen.put(CanonicalAddress.of(host.name()).toLowerCase(Locale.ROOT), item.position());
            if (first != null) {
                throw item.position().error("duplicate host " + host.name() + "; it is also on line " + first.line());
            }
            if (host.role() == Role.WITNESS && hosts.stream().anyMatch(other -> other.role() == Role.WITNESS)) {
                throw item.position()
                        .error("a second witness; one is enough to break a tie, so make " + host.name()
                                + " a manager or a worker");
            }
            hosts.add(host);
        }
        if (hosts.stream().noneMatch(host -> host.role() == Role.MANAGER)) {
            throw value.position().error("no host is a manager; set \"role: manager\" on one, three or five hosts");
        }
        return List.copyOf(hosts);
    }

    private static InventoryHost host(Mapping host, String defaultUser) throws YamlException {
        host.allowOnly(List.of("address", "user", "role", "engine", "advertise", "labels", "daemon"));
        YamlValue source = host.require("address");
        SshTarget target;
        String advertise = "";
        try {
            target = SshTarget.parse(source.asText("address"));
            if (host.get("user") != null) {
                source = host.require("user");
                if (!target.user().isEmpty()) {
                    throw source.position().error("the address names a user too; remove one of them");
                }
                target = new SshTarget(target.host(), source.asText("user"), target.port());
            } else if (target.user().isEmpty()) {
                target = new SshTarget(target.host(), defaultUser, target.port());
            }
        } catch (IllegalArgumentException e) {
            throw source.position().error(String.valueOf(e.getMessage()));
        }
        if (host.get("advertise") != null) {
            source = host.require("advertise");
            try {
                advertise = Subnet.text(Subnet.address(source.asText("advertise")));
            } catch (IllegalArgumentException e) {
                throw source.position()
                        .error("invalid advertise \"" + source.asText("advertise") + "\": expected an IP address");
            }
        }
        Role role = Role.valueOf(
                choice(host, "role", "worker", "manager", "witness").toUpperCase(Locale.ROOT));
        EngineKind engine =
                choice(host, "engine", "skep", "docker").equals("skep") ? EngineKind.SKEP : EngineKind.DOCKER;
        if (role != Role.WORKER && engine == EngineKind.DOCKER) {
            throw host.require("role")
                    .position()
                    .error("a Docker Engine can only be a worker; change the role or the engine");
        }
        Map<String, String> labels = labels(host.get("labels"));
        Map<String, Object> daemon = daemon(host.get("daemon"), engine);
        if (role == Role.WITNESS) {
            labels.put(SkepLabel.CLUSTER_WITNESS.key(), "true");
            if (!daemon.computeIfAbsent("engine", _ -> "none").equals("none")) {
                throw host.require("role")
                        .position()
                        .error("a witness runs no containers; remove engine from its daemon settings");
            }
        }
        return new InventoryHost(target, role, engine, advertise, labels, daemon);
    }

    /** The first value is the default. */
    private static String choice(Mapping mapping, String key, String... values) throws YamlException {
        YamlValue value = mapping.get(key);
        if (value == null) {
            return values[0];
        }
        String text = value.asText(key).toLowerCase(Locale.ROOT);
        List<String> known = List.of(values);
        if (!known.contains(text)) {
            throw value.position()
                    .error("invalid " + key + " \"" + value.asText(key) + "\": expected "
                            + String.join(", ", known.subList(0, known.size() - 1)) + " or " + known.getLast());
        }
        return text;
    }

    private static Map<String, String> labels(@Nullable YamlValue value) throws YamlException {
        Map<String, String> labels = new LinkedHashMap<>();
        if (value instanceof YamlValue.Sequence list) {
            for (YamlValue item : list.items()) {
                String[] parts = item.asText("a label").split("=", 2);
                labels.put(labelKey(item.position(), parts[0]), parts.length == 2 ? parts[1] : "");
            }
        } else if (value != null) {
            for (Map.Entry<String, Member> label :
                    value.asMapping("labels").members().entrySet()) {
                labels.put(
                        labelKey(label.getValue().position(), label.getKey()),
                        label.getValue().value().asText("a label"));
            }
        }
        return labels;
    }

    private static String labelKey(YamlPosition position, String key) throws YamlException {
        if (!key.matches("[^\\s,=\\p{Cc}]+") || key.startsWith("io.skep.cluster.")) {
            throw position.error("invalid label \"" + key
                    + "\": a key has no spaces, commas or \"=\", and io.skep.cluster.* is reserved");
        }
        return key;
    }

    private static Map<String, Object> daemon(@Nullable YamlValue value, EngineKind engine) throws YamlException {
        Map<String, Object> settings = new LinkedHashMap<>();
        if (value == null) {
            return settings;
        }
        for (Map.Entry<String, Member> entry :
                value.asMapping("daemon").members().entrySet()) {
            String key = entry.getKey();
            YamlPosition position = entry.getValue().position();
            Object setting = key.equals("log-opts")
                    ? options(entry.getValue().value())
                    : entry.getValue().value().toJson();
            if (setting == null) {
                throw position.error("\"" + key + "\" has no value");
            }
            if (TLS_KEYS.contains(key)) {
                throw position.error("\"" + key + "\" is set by skep cluster apply; to use your own CA, see --certs");
            }
            String json = JsonText.indented(Map.of(key, setting));
            if (URL_WITH_PASSWORD.matcher(json).find() || json.contains("\"splunk-token\"")) {
                throw position.error(
                        "\"" + key + "\" contains a secret; set it in the host's own daemon.json, where it is kept");
            }
            String error = DaemonJsonCheck.firstError(json);
            // dockerd accepts keys and values that Skep rejects.
            if (error != null && (engine == EngineKind.SKEP || error.contains("did you mean"))) {
                throw position.error(error);
            }
            settings.put(key, setting);
        }
        return settings;
    }

    /** Both daemons require log options to be strings, even for {@code max-file: 3}. */
    private static Map<String, String> options(YamlValue value) throws YamlException {
        Map<String, String> options = new LinkedHashMap<>();
        for (Map.Entry<String, Member> option :
                value.asMapping("log-opts").members().entrySet()) {
            options.put(option.getKey(), option.getValue().value().asText(option.getKey()));
        }
        return options;
    }

    private static Inventory.BackupTarget backup(Mapping backup) throws YamlException {
        backup.allowOnly(List.of(
                "repository",
                "every",
                "start",
                "drill-every",
                "keep-last",
                "keep-daily",
                "keep-weekly",
                "keep-monthly",
                "ssh-key-file",
                "known-hosts-file"));
        String repository = backup.require("repository").asText("repository");
        YamlPosition position = backup.require("repository").position();
        if (URL_WITH_PASSWORD.matcher(repository).find()) {
            throw position.error(
                    "the repository contains a secret; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY instead");
        }
        if (!repository.matches("(/|sftp:|s3:).+")) {
            throw position.error("invalid repository \"" + repository
                    + "\": expected an absolute directory, sftp:USER@HOST:PATH or s3:https://HOST/BUCKET");
        }
        Long offsetSeconds = null;
        YamlValue start = backup.get("start");
        if (start != null) {
            String text = start.asText("start");
            try {
                offsetSeconds = (long) LocalTime.parse(text.indexOf(':') == 1 ? "0" + text : text)
                        .toSecondOfDay();
            } catch (DateTimeParseException e) {
                throw start.position()
                        .error("invalid start \"" + text + "\": expected a time of day in UTC such as 03:00");
            }
        }
        Inventory.Schedule schedule = new Inventory.Schedule(
                intervalSeconds(backup, "every"),
                offsetSeconds,
                intervalSeconds(backup, "drill-every"),
                retention(backup, "keep-last", 1),
                retention(backup, "keep-daily", 0),
                retention(backup, "keep-weekly", 0),
                retention(backup, "keep-monthly", 0));
        if (backup.get("ssh-key-file") == null && backup.get("known-hosts-file") == null) {
            return new Inventory.BackupTarget(repository, schedule, null);
        }
        if (!repository.startsWith("sftp:")) {
            throw position.error("ssh-key-file and known-hosts-file need an sftp: repository");
        }
        SettingsMapping keys = new SettingsMapping(backup);
        ApiSettings.Value<String> key = keys.file("ssh-key-file");
        ApiSettings.Value<String> knownHosts = keys.file("known-hosts-file");
        return new Inventory.BackupTarget(
                repository, schedule, keys.settings(() -> new Inventory.SftpLogin(key.read(), knownHosts.read())));
    }

    private static @Nullable Long intervalSeconds(Mapping backup, String key) throws YamlException {
        YamlValue value = backup.get(key);
        if (value == null) {
            return null;
        }
        String text = value.asText(key);
        if (!text.matches("0|(?=.)(\\d{1,3}d)?(\\d{1,3}h)?(\\d{1,4}m)?")) {
            throw value.position()
                    .error("invalid " + key + " \"" + text + "\": expected a duration such as 1d, 12h or 30m, or 0");
        }
        return text.equals("0") ? 0 : DurationText.parse(text).toSeconds();
    }

    private static @Nullable Long retention(Mapping backup, String key, int least) throws YamlException {
        YamlValue value = backup.get(key);
        return value == null ? null : (long) value.asInteger(key, least, 10_000);
    }
}
