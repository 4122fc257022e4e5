package io.skep.config;

import io.skep.common.ApiVersion;
import io.skep.common.image.RegistrySettings;
import io.skep.common.network.HostAndPort;
import io.skep.common.network.NetworkSettings;
import io.skep.common.network.Subnet;
import io.skep.common.text.ByteSizes;
import io.skep.config.Configuration.LogFormat;
import io.skep.config.Configuration.LogLevel;
import io.skep.config.Configuration.TlsMode;
import io.skep.config.Configuration.TlsProvider;
import io.skep.engine.log.SyslogForwarder;
import io.skep.wire.DiscreteGenericResource;
import io.skep.wire.GenericResource;
import io.skep.wire.NamedGenericResource;
import java.net.IDN;
import java.net.InetAddress;
import java.net.URI;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Resolves raw settings into a typed configuration and records the source of each value.
 *
 * <p>Precedence is flag, file, environment, default. Lists are merged, file entries first, and duplicates become one
 * entry with all their sources. Of two labels with the same key, the flag wins.
 */
final class ConfigurationResolver {
    static final String UNLIMITED = "unlimited";
    private static final String INVALID_PATH = "the path contains a character that is not allowed in file names";
    private static final String RUNC = "runc";
    private static final String CRUN = "crun";
    private static final SettingSource DEFAULT = new SettingSource.Default();
    private static final Duration LONGEST_BACKUP_INTERVAL = Duration.ofDays(30);
    private static final Duration LONGEST_SHUTDOWN = Duration.ofDays(1);
    private static final int SWARM_PORT = 2377;
    private static final Map<String, ConfigKey> PROXIES = Map.of(
            "HTTP_PROXY", ConfigKey.HTTP_PROXY, "HTTPS_PROXY", ConfigKey.HTTPS_PROXY, "NO_PROXY", ConfigKey.NO_PROXY);
    private static final int DOMAIN_LENGTH_MAX = 180;
    private static final int MTU_MIN = 68;
    private static final int MTU_MAX = 65535;
    private static final Pattern RESOURCE = Pattern.compile("([^=,\\s]+)=([^=,\\s]+)");
    /** A scheme before a registry name, which is ignored. */
    private static final Pattern INSECURE_SCHEME = Pattern.compile("(?i)^https?://([^/]+)/?$");

    /** Groups of keys that are validated against each other. Only the first error of a group is reported. */
    private static final List<Set<ConfigKey>> TOGETHER = List.of(
            Set.of(
                    ConfigKey.BRIDGE,
                    ConfigKey.BIP,
                    ConfigKey.BIP6,
                    ConfigKey.FIXED_CIDR,
                    ConfigKey.FIXED_CIDR_V6,
                    ConfigKey.DEFAULT_GATEWAY,
                    ConfigKey.DEFAULT_GATEWAY_V6),
            Set.of(ConfigKey.RUNTIMES, ConfigKey.DEFAULT_RUNTIME),
            Set.of(ConfigKey.LOG_DRIVER, ConfigKey.LOG_OPTS));

    private static final Pattern INTEGER = Pattern.compile("-?[0-9]{1,10}");

    private final Map<ConfigKey, List<RawSetting>> file;
    private final Map<ConfigKey, List<RawSetting>> flags;
    private final HostEnvironment hostEnvironment;
    private final Map<ConfigKey, List<Row>> rows = new EnumMap<>(ConfigKey.class);

    /** An effective value and its sources: one line of {@code skep daemon config}. */
    record Row(String value, List<SettingSource> sources) {}

    /** The configuration and the effective values of each key. */
    record Resolved(Configuration configuration, Map<ConfigKey, List<Row>> rows) {}

    ConfigurationResolver(
            Map<ConfigKey, List<RawSetting>> file,
            Map<ConfigKey, List<RawSetting>> flags,
            HostEnvironment hostEnvironment) {
        this.file = file;
        this.flags = flags;
        this.hostEnvironment = hostEnvironment;
    }

    /**
     * Resolves all settings.
     *
     * @throws ConfigurationException listing every invalid value
     */
    static Resolved resolved(
            Map<ConfigKey, List<RawSetting>> file,
            Map<ConfigKey, List<RawSetting>> flags,
            HostEnvironment hostEnvironment) {
        Map<ConfigKey, List<RawSetting>> fileLeft = new HashMap<>(file);
        Map<ConfigKey, List<RawSetting>> flagsLeft = new HashMap<>(flags);
        List<ConfigurationException> errors = new ArrayList<>();
        while (true) {
            ConfigurationResolver settings = new ConfigurationResolver(fileLeft, flagsLeft, hostEnvironment);
            try {
                Configuration configuration = settings.resolve();
                if (errors.isEmpty()) {
                    return new Resolved(configuration, settings.rows);
                }
            } catch (ConfigurationException e) {
                ConfigKey wrong = e.key();
                // An error that spans several keys may be caused by an invalid key that was dropped.
                if (errors.isEmpty() || wrong != null) {
                    errors.add(e);
                }
                if (wrong != null) {
                    Set<ConfigKey> gone = TOGETHER.stream()
                            .filter(keys -> keys.contains(wrong))
                            .findFirst()
                            .orElse(Set.of(wrong));
                    boolean left = fileLeft.keySet().removeAll(gone);
                    if (flagsLeft.keySet().removeAll(gone) || left) {
                        continue;
                    }
                }
            }
            throw errors.size() == 1 ? errors.getFirst() : ConfigurationException.all(errors);
        }
    }

    /** Returns the effective values of each key; complete after {@link #resolve()}. */
    Map<ConfigKey, List<Row>> rows() {
        return rows;
    }

    Configuration resolve() {
        Configuration.Tls tls = tls();
        boolean insecure = bool(ConfigKey.INSECURE_PLAIN_TCP, "false", DEFAULT);
        List<ListenHost> hosts = hosts(tls.mode(), insecure);
        RawSetting group = single(ConfigKey.GROUP, "docker", DEFAULT);
        String pidFile = single(
                        ConfigKey.PIDFILE, hostEnvironment.defaultPidFile().toString(), DEFAULT)
                .text();
        Configuration.Log log = log();
        bool(ConfigKey.RAW_LOGS, "true", DEFAULT);
        return new Configuration(
                hosts,
                group.text(),
                !(group.source() instanceof SettingSource.Default),
                tls,
                insecure,
                minApiVersion(),
                path(ConfigKey.DATA_ROOT, hostEnvironment.defaultDataRoot()),
                path(ConfigKey.EXEC_ROOT, hostEnvironment.defaultExecRoot()),
                pidFile.isEmpty() ? Optional.empty() : Optional.of(absolute(ConfigKey.PIDFILE, pidFile)),
                labels(),
                resources(),
                new Configuration.Swarm(
                        single(ConfigKey.SWARM_DEFAULT_ADVERTISE_ADDR, "", DEFAULT)
                                .text(),
                        single(ConfigKey.SWARM_ADVERTISE_ADDR, "", DEFAULT).text(),
                        parsed(ConfigKey.SWARM_MANAGERS, text -> endpoint(text, SWARM_PORT)),
                        dockerDataRoot(),
                        stateBackupInterval()),
                lan(),
                log,
                auditSyslog(),
                metrics(),
                shutdownTimeout(),
                engine());
    }

    private String minApiVersion() {
        RawSetting setting = single(ConfigKey.MIN_API_VERSION, ApiVersion.OLDEST.toString(), DEFAULT);
        return convert(ConfigKey.MIN_API_VERSION, setting, text -> {
            if (!text.matches("1\\.[0-9]{2}")
                    || ApiVersion.parse(text).compareTo(ApiVersion.OLDEST) < 0
                    || ApiVersion.parse(text).compareTo(ApiVersion.NEWEST) > 0) {
                throw new IllegalArgumentException(
                        "expected an API version from " + ApiVersion.OLDEST + " to " + ApiVersion.NEWEST);
            }
            return text;
        });
    }

    /** As in dockerd, setting {@code tlsverify} enables TLS, even if its value is false. */
    private Configuration.Tls tls() {
        String environment = hostEnvironment.variables().getOrDefault("DOCKER_TLS_VERIFY", "");
        RawSetting verify = environment.isEmpty()
                ? single(ConfigKey.TLSVERIFY, "false", DEFAULT)
                : single(ConfigKey.TLSVERIFY, "true", new SettingSource.Environment("DOCKER_TLS_VERIFY"));
        boolean verified = bool(ConfigKey.TLSVERIFY, verify);
        boolean mentioned = !(verify.source() instanceof SettingSource.Default);
        boolean asked = bool(ConfigKey.TLS, Boolean.toString(mentioned), verify.source());
        if (mentioned && !asked) {
            rows.put(ConfigKey.TLS, List.of(new Row("true", List.of(verify.source()))));
        }
        TlsMode mode = verified ? TlsMode.MUTUAL : asked || mentioned ? TlsMode.SERVER : TlsMode.OFF;
        Path directory = hostEnvironment.defaultCertificates();
        SettingSource directorySource =
                hostEnvironment.variables().getOrDefault("DOCKER_CERT_PATH", "").isEmpty()
                        ? DEFAULT
                        : new SettingSource.Environment("DOCKER_CERT_PATH");
        return new Configuration.Tls(
                mode,
                path(ConfigKey.TLSCACERT, directory.resolve("ca.pem"), directorySource),
                path(ConfigKey.TLSCERT, directory.resolve("cert.pem"), directorySource),
                path(ConfigKey.TLSKEY, directory.resolve("key.pem"), directorySource),
                tlsProvider());
    }

    private TlsProvider tlsProvider() {
        RawSetting provider = single(ConfigKey.TLS_PROVIDER, "auto", DEFAULT);
        return switch (provider.text()) {
            case "auto" -> TlsProvider.AUTO;
            case "boringssl" -> TlsProvider.BORINGSSL;
            case "jdk" -> TlsProvider.JDK;
            default -> throw error(ConfigKey.TLS_PROVIDER, provider, "expected auto, boringssl or jdk");
        };
    }

    private List<ListenHost> hosts(TlsMode mode, boolean insecure) {
        List<RawSetting> written = all(ConfigKey.HOSTS);
        if (written.isEmpty()) {
            String fallback =
                    hostEnvironment.inheritedSockets() ? "fd://" : "unix://" + hostEnvironment.defaultSocket();
            SettingSource source =
                    hostEnvironment.inheritedSockets() ? new SettingSource.Environment("LISTEN_FDS") : DEFAULT;
            written = List.of(new RawSetting(fallback, source));
        }
        List<ListenHost> hosts = parsed(
                ConfigKey.HOSTS,
                written,
                text -> ListenHost.parse(text, mode != TlsMode.OFF, hostEnvironment.defaultSocket()));
        for (int i = 0; i < hosts.size(); i++) {
            if (hosts.get(i) instanceof ListenHost.Tcp tcp
                    && mode != TlsMode.MUTUAL
                    && !insecure
                    && !tcp.isLoopback()) {
                String lack = mode == TlsMode.OFF ? "TLS is disabled" : "client certificates are not required";
                throw ConfigurationException.value(
                        rowsOf(ConfigKey.HOSTS).get(i).sources().getFirst() + ": " + tcp
                                + " would give full control to anyone who can reach it, because " + lack
                                + "; set tlsverify with tlscacert, tlscert and tlskey, or allow it with --insecure-plain-tcp");
            }
        }
        return hosts;
    }

    private Map<String, String> labels() {
        Map<String, RawSetting> byKey = new LinkedHashMap<>();
        for (RawSetting label : all(ConfigKey.LABELS)) {
            int equals = label.text().indexOf('=');
            if (equals <= 0) {
                throw error(ConfigKey.LABELS, label, "expected KEY=VALUE");
            }
            RawSetting other = byKey.put(label.text().substring(0, equals), label);
            boolean sameRank =
                    other != null && other.source().getClass() == label.source().getClass();
            if (other != null && sameRank && !other.text().equals(label.text())) {
                throw error(ConfigKey.LABELS, label, "conflicts with \"" + other.text() + "\"; remove one");
            }
        }
        Map<String, String> labels = new LinkedHashMap<>();
        List<Row> lines = new ArrayList<>();
        byKey.forEach((key, label) -> {
            labels.put(key, label.text().substring(key.length() + 1));
            lines.add(new Row(label.text(), List.of(label.source())));
        });
        rows.put(ConfigKey.LABELS, lines);
        return Collections.unmodifiableMap(labels);
    }

    private List<GenericResource> resources() {
        Map<String, Boolean> isAmount = new HashMap<>();
        return parsed(ConfigKey.NODE_GENERIC_RESOURCES, text -> {
            var match = RESOURCE.matcher(text);
            if (!match.matches()) {
                throw new IllegalArgumentException("expected KIND=NUMBER or KIND=NAME");
            }
            String kind = match.group(1);
            boolean amount = INTEGER.matcher(match.group(2)).matches();
            Boolean before = isAmount.put(kind, amount);
            if (before != null && (before || amount)) {
                throw new IllegalArgumentException(
                        "duplicate resource \"" + kind + "\"; only named resources may be repeated");
            }
            if (!amount) {
                return GenericResource.newBuilder()
                        .setNamedResourceSpec(
                                NamedGenericResource.newBuilder().setKind(kind).setValue(match.group(2)))
                        .build();
            }
            long value = Long.parseLong(match.group(2));
            if (value < 0) {
                throw new IllegalArgumentException("the amount must not be negative");
            }
            return GenericResource.newBuilder()
                    .setDiscreteResourceSpec(
                            DiscreteGenericResource.newBuilder().setKind(kind).setValue(value))
                    .build();
        });
    }

    private Optional<Path> dockerDataRoot() {
        String directory = single(ConfigKey.REGISTRY_FOR_DOCKER, "", DEFAULT).text();
        return directory.isEmpty() ? Optional.empty() : Optional.of(absolute(ConfigKey.REGISTRY_FOR_DOCKER, directory));
    }

    private Configuration.Lan lan() {
        RawSetting domain = single(ConfigKey.LAN_DOMAIN, "", DEFAULT);
        return new Configuration.Lan(
                domain.text().isEmpty() ? "" : convert(ConfigKey.LAN_DOMAIN, domain, ConfigurationResolver::domain),
                parsed(
                        ConfigKey.LAN_CLIENTS,
                        text -> text.contains("/")
                                ? Subnet.parse(text).network()
                                : new Subnet(ipAddress(text), ipAddress(text).getAddress().length * 8)),
                convert(
                        ConfigKey.LAN_INTERFACE,
                        single(ConfigKey.LAN_INTERFACE, "", DEFAULT),
                        ConfigurationResolver::interfaceName));
    }

    private static String interfaceName(String text) {
        if (!text.matches("[^/:\\s]{0,15}") || text.matches("\\d+(\\.\\d+){3}")) {
            throw new IllegalArgumentException("expected the name of an interface, such as eth0");
        }
        return text;
    }

    /** Parses a domain name, ignoring a leading or trailing dot. */
    private static String domain(String text) {
        String bare = text.strip().replaceAll("^[*]?[.]|[.]$", "");
        String domain;
        try {
            domain = IDN.toASCII(bare, IDN.USE_STD3_ASCII_RULES).toLowerCase(Locale.ROOT);
        } catch (IllegalArgumentException e) {
            domain = "";
        }
        if (domain.isEmpty() || domain.length() > DOMAIN_LENGTH_MAX) {
            throw new IllegalArgumentException("expected a domain name, such as home or home.arpa");
        }
        if (domain.equals("local") || domain.endsWith(".local")) {
            throw new IllegalArgumentException("the domain local is reserved for mDNS; use home or home.arpa");
        }
        return domain;
    }

    private String auditSyslog() {
        RawSetting address = single(ConfigKey.AUDIT_SYSLOG, "", DEFAULT);
        return address.text().isEmpty()
                ? ""
                : convert(ConfigKey.AUDIT_SYSLOG, address, SyslogForwarder::validateAddress);
    }

    private Configuration.Log log() {
        RawSetting level = single(ConfigKey.LOG_LEVEL, "info", DEFAULT);
        LogLevel chosen = switch (level.text().toLowerCase(Locale.ROOT)) {
            case "trace" -> LogLevel.TRACE;
            case "debug" -> LogLevel.DEBUG;
            case "info" -> LogLevel.INFO;
            case "warn", "warning" -> LogLevel.WARN;
            case "error", "fatal", "panic" -> LogLevel.ERROR;
            default -> throw error(ConfigKey.LOG_LEVEL, level, "expected trace, debug, info, warn, error or fatal");
        };
        boolean debug = bool(ConfigKey.DEBUG, "false", DEFAULT);
        RawSetting format = single(ConfigKey.LOG_FORMAT, "text", DEFAULT);
        LogFormat chosenFormat = switch (format.text()) {
            case "text" -> LogFormat.TEXT;
            case "json" -> LogFormat.JSON;
            default -> throw error(ConfigKey.LOG_FORMAT, format, "expected text or json");
        };
        return new Configuration.Log(
                debug && chosen.compareTo(LogLevel.DEBUG) > 0 ? LogLevel.DEBUG : chosen, chosenFormat);
    }

    private Configuration.Engine engine() {
        RawSetting kind = single(ConfigKey.ENGINE, "containerd", DEFAULT);
        boolean wanted = switch (kind.text()) {
            case "containerd" -> true;
            case "none" -> false;
            default -> throw error(ConfigKey.ENGINE, kind, "expected containerd or none");
        };
        String containerd = single(ConfigKey.CONTAINERD, "", DEFAULT).text();
        Map<String, String> runtimes = new TreeMap<>();
        parsed(ConfigKey.RUNTIMES, text -> {
            int equals = text.indexOf('=');
            if (equals < 1 || equals == text.length() - 1) {
                throw new IllegalArgumentException("expected NAME=FILE");
            }
            String name = text.substring(0, equals);
            if (name.equals(RUNC)) {
                throw new IllegalArgumentException("the runtime name runc is reserved; choose another");
            }
            if (runtimes.put(name, text.substring(equals + 1)) != null) {
                throw new IllegalArgumentException("duplicate runtime " + name);
            }
            return text;
        });
        runtimes.put(RUNC, RUNC);
        RawSetting normal = single(ConfigKey.DEFAULT_RUNTIME, "", DEFAULT);
        if (!normal.text().isEmpty() && !normal.text().equals(CRUN) && !runtimes.containsKey(normal.text())) {
            throw error(
                    ConfigKey.DEFAULT_RUNTIME,
                    normal,
                    "unknown runtime; expected one of " + String.join(", ", runtimes.keySet()));
        }
        return new Configuration.Engine(
                wanted,
                containerd,
                runtimes,
                normal.text(),
                single(ConfigKey.CGROUP_PARENT, "", DEFAULT).text(),
                registries(),
                networks(),
                new ContainerDefaults(this).resolve(),
                buildCacheBytes(),
                sharedVolumeRoot(),
                cdiSpecDirectories(),
                diskGc());
    }

    private Optional<Boolean> diskGc() {
        RawSetting setting = single(ConfigKey.DISK_GC, "", DEFAULT);
        return setting.text().isEmpty() ? Optional.empty() : Optional.of(bool(ConfigKey.DISK_GC, setting));
    }

    private Optional<Path> sharedVolumeRoot() {
        String root = single(ConfigKey.SHARED_VOLUME_ROOT, "", DEFAULT).text();
        return root.isEmpty() ? Optional.empty() : Optional.of(absolute(ConfigKey.SHARED_VOLUME_ROOT, root));
    }

    private List<Path> cdiSpecDirectories() {
        List<RawSetting> written = all(ConfigKey.CDI_SPEC_DIRS);
        return parsed(
                ConfigKey.CDI_SPEC_DIRS,
                written.isEmpty()
                        ? List.of(new RawSetting("/etc/cdi", DEFAULT), new RawSetting("/var/run/cdi", DEFAULT))
                        // As in dockerd, an empty name turns CDI off.
                        : written.stream()
                                .filter(each -> !each.text().isEmpty())
                                .toList(),
                text -> Path.of(text).toAbsolutePath().normalize());
    }

    private long buildCacheBytes() {
        String size = text(ConfigKey.BUILDER, "10GB", text -> {
            if (!text.equals(UNLIMITED)) {
                var _ = ByteSizes.parse(text);
            }
        });
        return size.equals(UNLIMITED) ? Long.MAX_VALUE : ByteSizes.parse(size);
    }

    private NetworkSettings.Forwarding forwarding() {
        boolean forward = bool(ConfigKey.IP_FORWARD, "true", DEFAULT);
        boolean noDrop = bool(ConfigKey.IP_FORWARD_NO_DROP, "false", DEFAULT);
        if (!forward) {
            return NetworkSettings.Forwarding.UNCHANGED;
        }
        return noDrop ? NetworkSettings.Forwarding.ALL : NetworkSettings.Forwarding.CONTAINERS;
    }

    private NetworkSettings networks() {
        alwaysTrue(ConfigKey.IPTABLES);
        alwaysTrue(ConfigKey.IP6TABLES);
        boolean relays = bool(ConfigKey.USERLAND_PROXY, "true", DEFAULT);
        return new NetworkSettings(
                parsed(ConfigKey.DEFAULT_ADDRESS_POOLS, ConfigurationResolver::pool),
                defaultBridge(),
                forwarding(),
                parsed(ConfigKey.HOST_GATEWAY_IPS, text -> Subnet.text(ipAddress(text))),
                networkOptions(),
                parsed(ConfigKey.DNS, text -> Subnet.text(ipAddress(text))),
                parsed(ConfigKey.DNS_SEARCH, Function.identity()),
                parsed(ConfigKey.DNS_OPTS, Function.identity()),
                relays ? NetworkSettings.Ipv6Relay.ALL_CLIENTS : NetworkSettings.Ipv6Relay.LOOPBACK);
    }

    private Map<String, Map<String, String>> networkOptions() {
        Map<String, Map<String, String>> options = new TreeMap<>();
        each(ConfigKey.DEFAULT_NETWORK_OPTS, text -> {
            String[] driver = ContainerDefaults.option(text);
            String[] option = ContainerDefaults.option(driver[1]);
            options.computeIfAbsent(driver[0], _ -> new TreeMap<>()).put(option[0], option[1]);
        });
        return options;
    }

    private NetworkSettings.DefaultBridge defaultBridge() {
        RawSetting link = single(ConfigKey.BRIDGE, "", DEFAULT);
        boolean own = link.text().isEmpty() || link.text().equals(NetworkSettings.DefaultBridge.DISABLED);
        NetworkSettings.Addresses four =
                addresses(false, ConfigKey.BIP, ConfigKey.FIXED_CIDR, ConfigKey.DEFAULT_GATEWAY, own);
        boolean six = bool(ConfigKey.IPV6, "false", DEFAULT);
        NetworkSettings.Addresses more =
                addresses(true, ConfigKey.BIP6, ConfigKey.FIXED_CIDR_V6, ConfigKey.DEFAULT_GATEWAY_V6, own);
        RawSetting mtu = single(ConfigKey.MTU, "0", DEFAULT);
        return new NetworkSettings.DefaultBridge(
                link.text(),
                four,
                six ? Optional.of(more) : Optional.empty(),
                convert(ConfigKey.MTU, mtu, text -> {
                    int bytes = parseInteger(text);
                    if (bytes != 0 && (bytes < MTU_MIN || bytes > MTU_MAX)) {
                        throw new IllegalArgumentException(
                                "expected " + MTU_MIN + " to " + MTU_MAX + ", or 0 for the default");
                    }
                    return bytes;
                }),
                bool(ConfigKey.ICC, "true", DEFAULT),
                bool(ConfigKey.IP_MASQ, "true", DEFAULT),
                address(ConfigKey.IP));
    }

    /** Rejects false for a firewall key: without firewall rules, containers would have no connectivity. */
    private void alwaysTrue(ConfigKey key) {
        RawSetting setting = single(key, "true", DEFAULT);
        if (!bool(key, setting)) {
            throw error(
                    key,
                    setting,
                    "cannot be disabled: Skep keeps the rules that containers need in its own"
                            + " nftables table; remove it");
        }
    }

    private String address(ConfigKey key) {
        RawSetting address = single(key, "", DEFAULT);
        return address.text().isEmpty() ? "" : convert(key, address, text -> Subnet.text(ipAddress(text)));
    }

    /**
     * Resolves the default bridge's address, range and gateway for one IP family, and checks that they are consistent.
     */
    private NetworkSettings.Addresses addresses(
            boolean six, ConfigKey bridge, ConfigKey range, ConfigKey gateway, boolean ownBridge) {
        String family = six ? "IPv6" : "IPv4";
        Function<String, Subnet> parser = text -> {
            Subnet subnet = Subnet.parse(text);
            if (subnet.isIpv4() == six) {
                throw new IllegalArgumentException("expected an " + family + " subnet");
            }
            return subnet;
        };
        RawSetting bridgeText = single(bridge, "", DEFAULT);
        Optional<Subnet> around = Optional.empty();
        if (!bridgeText.text().isEmpty()) {
            Subnet subnet = convert(bridge, bridgeText, parser);
            if (!ownBridge) {
                throw error(
                        bridge,
                        bridgeText,
                        "conflicts with \"bridge\": an existing bridge keeps its own address; remove one");
            }
            if (subnet.equals(subnet.network())) {
                throw error(
                        bridge,
                        bridgeText,
                        "expected the bridge's own address, such as " + Subnet.text(subnet.at(1)) + "/"
                                + subnet.length());
            }
            around = Optional.of(subnet.network());
        }
        RawSetting rangeText = single(range, "", DEFAULT);
        if (!rangeText.text().isEmpty()) {
            Subnet part = convert(range, rangeText, parser);
            if (around.isPresent() && !around.get().contains(part)) {
                throw error(range, rangeText, "not within the bridge subnet " + around.get());
            }
            around = around.or(() -> Optional.of(part.network()));
        }
        RawSetting gatewayText = single(gateway, "", DEFAULT);
        if (!gatewayText.text().isEmpty()) {
            InetAddress address = convert(gateway, gatewayText, ConfigurationResolver::ipAddress);
            if (around.isEmpty() || !around.get().contains(address)) {
                throw error(
                        gateway, gatewayText, "not within the bridge subnet set by " + bridge.key + " or " + range.key);
            }
        }
        return new NetworkSettings.Addresses(bridgeText.text(), rangeText.text(), gatewayText.text());
    }

    private RegistrySettings registries() {
        RegistrySettings normal = RegistrySettings.DEFAULT;
        return new RegistrySettings(
                parsed(ConfigKey.REGISTRY_MIRRORS, text -> {
                    URI uri = url(text);
                    if (!Set.of("http", "https").contains(String.valueOf(uri.getScheme())) || uri.getHost() == null) {
                        throw new IllegalArgumentException("expected an http or https URL");
                    }
                    if (uri.getUserInfo() != null || uri.getQuery() != null || uri.getFragment() != null) {
                        throw new IllegalArgumentException(
                                "the URL must not contain credentials, a query or a fragment");
                    }
                    return text;
                }),
                parsed(ConfigKey.INSECURE_REGISTRIES, text -> {
                    String host = INSECURE_SCHEME.matcher(text).replaceFirst("$1");
                    if (host.contains("://")) {
                        throw new IllegalArgumentException("expected HOST, HOST:PORT or CIDR");
                    }
                    return host;
                }),
                normal.certificates(),
                proxies(),
                positive(ConfigKey.MAX_CONCURRENT_DOWNLOADS, normal.downloadsMax()),
                positive(ConfigKey.MAX_CONCURRENT_UPLOADS, normal.uploadsMax()),
                positive(ConfigKey.MAX_DOWNLOAD_ATTEMPTS, normal.attemptsMax()),
                normal.retryDelay(),
                normal.readTimeout());
    }

    /** Returns the proxy settings, keyed by the environment variables that they override. */
    private Map<String, String> proxies() {
        Map<String, String> proxies = new TreeMap<>();
        for (Map.Entry<String, ConfigKey> each : PROXIES.entrySet()) {
            String text = text(each.getValue(), "");
            if (!text.isEmpty()) {
                proxies.put(each.getKey(), text);
            }
        }
        return proxies;
    }

    private int positive(ConfigKey key, int standard) {
        RawSetting number = single(key, Integer.toString(standard), DEFAULT);
        return convert(key, number, text -> {
            int value = parseInteger(text);
            if (value < 0) {
                throw new IllegalArgumentException("expected a positive integer, or 0 for the default");
            }
            return value == 0 ? standard : value;
        });
    }

    private static int parseInteger(String text) {
        if (!text.matches("[-+]?[0-9]+")) {
            throw new IllegalArgumentException("expected an integer, without a decimal point, exponent or unit");
        }
        try {
            return Integer.parseInt(text);
        } catch (NumberFormatException e) {
            throw new IllegalArgumentException("the number is out of range", e);
        }
    }

    private static InetAddress ipAddress(String text) {
        try {
            return Subnet.address(text);
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException("expected an IPv4 or IPv6 address, such as 192.168.1.1", e);
        }
    }

    private static URI url(String text) {
        try {
            return URI.create(text);
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException("expected a URL, such as https://mirror.example:5000", e);
        }
    }

    private Optional<Configuration.Metrics> metrics() {
        Optional<HostAndPort> address = metricsAddress();
        RawSetting setting = single(ConfigKey.METRICS_CONTAINERS, "false", DEFAULT);
        boolean containers = bool(ConfigKey.METRICS_CONTAINERS, setting);
        if (containers && address.isEmpty()) {
            throw ConfigurationException.value(
                    setting.source() + ": metrics-containers requires metrics-addr; set that too");
        }
        return address.map(endpoint -> new Configuration.Metrics(endpoint, containers));
    }

    private Optional<HostAndPort> metricsAddress() {
        RawSetting address = single(ConfigKey.METRICS_ADDR, "", DEFAULT);
        if (address.text().isEmpty()) {
            return Optional.empty();
        }
        return Optional.of(convert(ConfigKey.METRICS_ADDR, address, text -> {
            HostAndPort endpoint = endpoint(text, -1);
            if (endpoint.port() < 0) {
                throw new IllegalArgumentException("expected HOST:PORT");
            }
            return endpoint;
        }));
    }

    private Duration stateBackupInterval() {
        RawSetting interval = single(ConfigKey.STATE_BACKUP_INTERVAL, "3600", DEFAULT);
        long seconds = INTEGER.matcher(interval.text()).matches() ? Long.parseLong(interval.text()) : -1;
        if (seconds < 0 || seconds > LONGEST_BACKUP_INTERVAL.toSeconds()) {
            throw error(
                    ConfigKey.STATE_BACKUP_INTERVAL,
                    interval,
                    "expected 1 to " + LONGEST_BACKUP_INTERVAL.toSeconds() + " seconds, or 0 for no backups");
        }
        return Duration.ofSeconds(seconds);
    }

    private Optional<Duration> shutdownTimeout() {
        RawSetting timeout = single(ConfigKey.SHUTDOWN_TIMEOUT, "15", DEFAULT);
        long seconds = INTEGER.matcher(timeout.text()).matches() ? Long.parseLong(timeout.text()) : -2;
        if (seconds < -1 || seconds > LONGEST_SHUTDOWN.toSeconds()) {
            throw error(
                    ConfigKey.SHUTDOWN_TIMEOUT,
                    timeout,
                    "expected 0 to " + LONGEST_SHUTDOWN.toSeconds() + " seconds, or -1 for no limit");
        }
        return seconds < 0 ? Optional.empty() : Optional.of(Duration.ofSeconds(seconds));
    }

    private static NetworkSettings.Pool pool(String text) {
        Map<String, String> parts = new TreeMap<>();
        for (String part : text.split(",", -1)) {
            int equals = part.indexOf('=');
            if (equals < 0 || parts.put(part.substring(0, equals), part.substring(equals + 1)) != null) {
                throw new IllegalArgumentException("expected base=CIDR,size=BITS");
            }
        }
        String base = parts.remove("base");
        String size = parts.remove("size");
        if (base == null
                || size == null
                || !parts.isEmpty()
                || !INTEGER.matcher(size).matches()) {
            throw new IllegalArgumentException("expected base=CIDR,size=BITS");
        }
        int slash = base.indexOf('/');
        InetAddress address;
        try {
            address = InetAddress.ofLiteral(slash < 0 ? "" : base.substring(0, slash));
        } catch (IllegalArgumentException _) {
            throw new IllegalArgumentException(
                    "invalid base \"" + base + "\": expected CIDR notation, such as 10.10.0.0/16");
        }
        String prefix = base.substring(slash + 1);
        int bits = address.getAddress().length * 8;
        if (!INTEGER.matcher(prefix).matches() || Long.parseLong(prefix) < 1 || Long.parseLong(prefix) > bits) {
            throw new IllegalArgumentException(
                    "invalid base \"" + base + "\": expected CIDR notation, such as 10.10.0.0/16");
        }
        if (Long.parseLong(size) < Long.parseLong(prefix) || Long.parseLong(size) > bits) {
            throw new IllegalArgumentException("invalid size: expected a prefix length from " + prefix + " to " + bits);
        }
        return NetworkSettings.Pool.of(base, Integer.parseInt(size));
    }

    private static HostAndPort endpoint(String text, int defaultPort) {
        String bracketed =
                text.chars().filter(c -> c == ':').count() > 1 && !text.startsWith("[") ? "[" + text + "]" : text;
        return TcpAddresses.parse(bracketed.startsWith(":") ? "0.0.0.0" + bracketed : bracketed, defaultPort);
    }

    private List<RawSetting> all(ConfigKey key) {
        List<RawSetting> all = new ArrayList<>(file.getOrDefault(key, List.of()));
        all.addAll(flags.getOrDefault(key, List.of()));
        return all;
    }

    private <T> List<T> parsed(ConfigKey key, Function<String, T> parser) {
        return parsed(key, all(key), parser);
    }

    /** Parses a list and removes duplicates. The key's rows are recorded in the same order as the result. */
    private <T> List<T> parsed(ConfigKey key, List<RawSetting> written, Function<String, T> parser) {
        Map<T, LinkedHashSet<SettingSource>> values = new LinkedHashMap<>();
        Map<String, T> known = new HashMap<>();
        for (RawSetting setting : written) {
            T value = known.get(setting.text());
            if (value == null) {
                value = convert(key, setting, parser);
                known.put(setting.text(), value);
            }
            values.computeIfAbsent(value, _ -> new LinkedHashSet<>()).add(setting.source());
        }
        List<Row> lines = new ArrayList<>();
        values.forEach((value, sources) -> lines.add(new Row(shown(value, written, known), List.copyOf(sources))));
        rows.put(key, lines);
        return List.copyOf(values.keySet());
    }

    /** Shows hosts and endpoints in their canonical form, the rest as it was written. */
    private static <T> String shown(T value, List<RawSetting> written, Map<String, T> known) {
        if (value instanceof ListenHost || value instanceof HostAndPort) {
            return value.toString();
        }
        return written.stream()
                .map(RawSetting::text)
                .filter(text -> value.equals(known.get(text)))
                .findFirst()
                .orElseThrow();
    }

    /** Returns the value of the last flag, or else the file's value, or else the fallback. */
    private RawSetting single(ConfigKey key, String fallback, SettingSource fallbackSource) {
        List<RawSetting> all = all(key);
        boolean emptied = !all.isEmpty() && all.getLast().text().isEmpty() && key != ConfigKey.PIDFILE;
        RawSetting setting = all.isEmpty() || emptied ? new RawSetting(fallback, fallbackSource) : all.getLast();
        rows.put(key, List.of(new Row(setting.text(), List.of(setting.source()))));
        return setting;
    }

    /** Returns a key's value, or its default. */
    String text(ConfigKey key, String standard) {
        return single(key, standard, DEFAULT).text();
    }

    /**
     * Returns a key's validated value, or its default.
     *
     * @param check throws IllegalArgumentException for an invalid value
     */
    String text(ConfigKey key, String standard, Consumer<String> check) {
        RawSetting setting = single(key, standard, DEFAULT);
        return convert(key, setting, text -> {
            check.accept(text);
            return text;
        });
    }

    /** Passes each element of a list to the consumer, in order of increasing precedence. */
    void each(ConfigKey key, Consumer<String> taker) {
        parsed(key, text -> {
            taker.accept(text);
            return text;
        });
    }

    /**
     * Runs a check that spans several values, if the key is set. An error is attributed to the key's first value.
     *
     * @param check throws IllegalArgumentException if the values are invalid
     */
    void check(ConfigKey key, Runnable check) {
        all(key).stream()
                .findFirst()
                .ifPresent(first -> convert(key, first, text -> {
                    check.run();
                    return text;
                }));
    }

    boolean isTrue(ConfigKey key) {
        return bool(key, "false", DEFAULT);
    }

    private boolean bool(ConfigKey key, String fallback, SettingSource fallbackSource) {
        return bool(key, single(key, fallback, fallbackSource));
    }

    private static boolean bool(ConfigKey key, RawSetting setting) {
        return switch (setting.text()) {
            case "true" -> true;
            case "false" -> false;
            default -> throw error(key, setting, "expected true or false");
        };
    }

    private Path path(ConfigKey key, Path fallback) {
        return path(key, fallback, DEFAULT);
    }

    private Path path(ConfigKey key, Path fallback, SettingSource fallbackSource) {
        return absolute(key, single(key, fallback.toString(), fallbackSource).text());
    }

    /** Resolves a relative path against the working directory, as dockerd does. */
    private Path absolute(ConfigKey key, String text) {
        try {
            return Path.of(text).toAbsolutePath().normalize();
        } catch (InvalidPathException e) {
            throw error(
                    key, new RawSetting(text, rowsOf(key).getFirst().sources().getFirst()), INVALID_PATH);
        }
    }

    private List<Row> rowsOf(ConfigKey key) {
        @Nullable List<Row> lines = rows.get(key);
        return lines == null ? List.of() : lines;
    }

    private static <T> T convert(ConfigKey key, RawSetting setting, Function<String, T> parser) {
        try {
            return parser.apply(setting.text());
        } catch (InvalidPathException e) {
            throw error(key, setting, INVALID_PATH);
        } catch (IllegalArgumentException e) {
            throw error(key, setting, String.valueOf(e.getMessage()));
        }
    }

    private static ConfigurationException error(ConfigKey key, RawSetting setting, String message) {
        String subject = setting.source() instanceof SettingSource.Flag ? "" : key.key + ": ";
        return ConfigurationException.value(
                key, setting.source() + ": " + subject + "\"" + setting.text() + "\": " + message);
    }
}
