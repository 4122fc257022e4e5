package io.skep.daemon.config;

import io.skep.api.ApiVersion;
import io.skep.common.ByteSizes;
import io.skep.daemon.config.Configuration.Endpoint;
import io.skep.daemon.config.Configuration.LogFormat;
import io.skep.daemon.config.Configuration.LogLevel;
import io.skep.daemon.config.Configuration.TlsMode;
import io.skep.engine.log.SyslogForwarder;
import io.skep.image.oci.RegistrySettings;
import io.skep.network.NetworkSettings;
import io.skep.network.kernel.Subnet;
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
final class Settings {
    static final String UNLIMITED = "unlimited";
    private static final String INVALID_PATH = "the path contains a character that is not allowed in file names";
    private static final String RUNC = "runc";
    private static final String CRUN = "crun";
    private static final Source DEFAULT = new Source.Default();
    private static final Duration LONGEST_SHUTDOWN = Duration.ofDays(1);
    private static final int SWARM_PORT = 2377;
    private static final Map<String, Key> PROXIES =
            Map.of("HTTP_PROXY", Key.HTTP_PROXY, "HTTPS_PROXY", Key.HTTPS_PROXY, "NO_PROXY", Key.NO_PROXY);
    private static final int DOMAIN_LENGTH_MAX = 180;
    private static final int MTU_MIN = 68;
    private static final int MTU_MAX = 65535;
    private static final Pattern RESOURCE = Pattern.compile("([^=,\\s]+)=([^=,\\s]+)");
    /** A scheme before a registry name, which is ignored. */
    private static final Pattern INSECURE_SCHEME = Pattern.compile("(?i)^https?://([^/]+)/?$");

    /** Keys whose values are checked against each other: when one is wrong, nothing is said of the others. */
    private static final List<Set<Key>> TOGETHER = List.of(
            Set.of(
                    Key.BRIDGE,
                    Key.BIP,
                    Key.BIP6,
                    Key.FIXED_CIDR,
                    Key.FIXED_CIDR_V6,
                    Key.DEFAULT_GATEWAY,
                    Key.DEFAULT_GATEWAY_V6),
            Set.of(Key.RUNTIMES, Key.DEFAULT_RUNTIME),
            Set.of(Key.LOG_DRIVER, Key.LOG_OPTS));

    private static final Pattern INTEGER = Pattern.compile("-?[0-9]{1,10}");

    private final Map<Key, List<Setting>> file;
    private final Map<Key, List<Setting>> flags;
    private final Surroundings surroundings;
    private final Map<Key, List<Row>> rows = new EnumMap<>(Key.class);

    /** An effective value and its sources: one line of {@code skep config explain}. */
    record Row(String value, List<Source> sources) {}

    /** The configuration and the effective values of each key. */
    record Resolved(Configuration configuration, Map<Key, List<Row>> rows) {}

    Settings(Map<Key, List<Setting>> file, Map<Key, List<Setting>> flags, Surroundings surroundings) {
        this.file = file;
        this.flags = flags;
        this.surroundings = surroundings;
    }

    /**
     * Reads all settings.
     *
     * @throws ConfigurationException for all values that cannot be taken
     */
    static Resolved resolved(Map<Key, List<Setting>> file, Map<Key, List<Setting>> flags, Surroundings surroundings) {
        Map<Key, List<Setting>> fileLeft = new HashMap<>(file);
        Map<Key, List<Setting>> flagsLeft = new HashMap<>(flags);
        List<ConfigurationException> mistakes = new ArrayList<>();
        while (true) {
            Settings settings = new Settings(fileLeft, flagsLeft, surroundings);
            try {
                Configuration configuration = settings.resolve();
                if (mistakes.isEmpty()) {
                    return new Resolved(configuration, settings.rows);
                }
            } catch (ConfigurationException e) {
                Key wrong = e.key();
                // An error that spans several keys may be caused by an invalid key that was dropped.
                if (mistakes.isEmpty() || wrong != null) {
                    mistakes.add(e);
                }
                if (wrong != null) {
                    Set<Key> gone = TOGETHER.stream()
                            .filter(keys -> keys.contains(wrong))
                            .findFirst()
                            .orElse(Set.of(wrong));
                    boolean left = fileLeft.keySet().removeAll(gone);
                    if (flagsLeft.keySet().removeAll(gone) || left) {
                        continue;
                    }
                }
            }
            throw mistakes.size() == 1 ? mistakes.getFirst() : ConfigurationException.all(mistakes);
        }
    }

    /** Returns what is in effect for each key; complete after {@link #resolve()}. */
    Map<Key, List<Row>> rows() {
        return rows;
    }

    Configuration resolve() {
        Configuration.Tls tls = tls();
        boolean insecure = bool(Key.INSECURE_PLAIN_TCP, "false", DEFAULT);
        List<Host> hosts = hosts(tls.mode(), insecure);
        Setting group = single(Key.GROUP, "docker", DEFAULT);
        String pidFile = single(Key.PIDFILE, surroundings.defaultPidFile().toString(), DEFAULT)
                .text();
        Configuration.Log log = log();
        bool(Key.RAW_LOGS, "true", DEFAULT);
        return new Configuration(
                hosts,
                group.text(),
                !(group.source() instanceof Source.Default),
                tls,
                insecure,
                minApiVersion(),
                path(Key.DATA_ROOT, surroundings.defaultDataRoot()),
                path(Key.EXEC_ROOT, surroundings.defaultExecRoot()),
                pidFile.isEmpty() ? Optional.empty() : Optional.of(absolute(Key.PIDFILE, pidFile)),
                labels(),
                resources(),
                new Configuration.Swarm(
                        single(Key.SWARM_DEFAULT_ADVERTISE_ADDR, "", DEFAULT).text(),
                        single(Key.SWARM_ADVERTISE_ADDR, "", DEFAULT).text(),
                        parsed(Key.SWARM_MANAGERS, text -> endpoint(text, SWARM_PORT)),
                        dockerDataRoot()),
                lan(),
                log,
                auditSyslog(),
                metricsAddress(),
                shutdownTimeout(),
                engine());
    }

    private String minApiVersion() {
        Setting setting = single(Key.MIN_API_VERSION, ApiVersion.OLDEST.toString(), DEFAULT);
        return convert(Key.MIN_API_VERSION, setting, text -> {
            if (!text.matches("1\\.[0-9]{2}")
                    || ApiVersion.parse(text).compareTo(ApiVersion.OLDEST) < 0
                    || ApiVersion.parse(text).compareTo(ApiVersion.NEWEST) > 0) {
                throw new IllegalArgumentException(
                        "expected an API version from " + ApiVersion.OLDEST + " to " + ApiVersion.NEWEST);
            }
            return text;
        });
    }

    /** As with dockerd, to mention {@code tlsverify} at all, even as false, asks for TLS. */
    private Configuration.Tls tls() {
        String environment = surroundings.variables().getOrDefault("DOCKER_TLS_VERIFY", "");
        Setting verify = environment.isEmpty()
                ? single(Key.TLSVERIFY, "false", DEFAULT)
                : single(Key.TLSVERIFY, "true", new Source.Environment("DOCKER_TLS_VERIFY"));
        boolean verified = bool(Key.TLSVERIFY, verify);
        boolean mentioned = !(verify.source() instanceof Source.Default);
        boolean asked = bool(Key.TLS, Boolean.toString(mentioned), verify.source());
        if (mentioned && !asked) {
            rows.put(Key.TLS, List.of(new Row("true", List.of(verify.source()))));
        }
        TlsMode mode = verified ? TlsMode.MUTUAL : asked || mentioned ? TlsMode.SERVER : TlsMode.OFF;
        Path folder = surroundings.defaultCertificates();
        Source folderSource =
                surroundings.variables().getOrDefault("DOCKER_CERT_PATH", "").isEmpty()
                        ? DEFAULT
                        : new Source.Environment("DOCKER_CERT_PATH");
        return new Configuration.Tls(
                mode,
                path(Key.TLSCACERT, folder.resolve("ca.pem"), folderSource),
                path(Key.TLSCERT, folder.resolve("cert.pem"), folderSource),
                path(Key.TLSKEY, folder.resolve("key.pem"), folderSource));
    }

    private List<Host> hosts(TlsMode mode, boolean insecure) {
        List<Setting> written = all(Key.HOSTS);
        if (written.isEmpty()) {
            String fallback = surroundings.inheritedSockets() ? "fd://" : "unix://" + surroundings.defaultSocket();
            Source source = surroundings.inheritedSockets() ? new Source.Environment("LISTEN_FDS") : DEFAULT;
            written = List.of(new Setting(fallback, source));
        }
        List<Host> hosts =
                parsed(Key.HOSTS, written, text -> Host.parse(text, mode != TlsMode.OFF, surroundings.defaultSocket()));
        for (int i = 0; i < hosts.size(); i++) {
            if (hosts.get(i) instanceof Host.Tcp tcp && mode != TlsMode.MUTUAL && !insecure && !tcp.isLoopback()) {
                String lack = mode == TlsMode.OFF ? "TLS is disabled" : "client certificates are not required";
                throw ConfigurationException.value(
                        rowsOf(Key.HOSTS).get(i).sources().getFirst() + ": " + tcp
                                + " would give full control to anyone who can reach it, because " + lack
                                + "; set tlsverify with tlscacert, tlscert and tlskey, or allow it with --insecure-plain-tcp");
            }
        }
        return hosts;
    }

    private Map<String, String> labels() {
        Map<String, Setting> byKey = new LinkedHashMap<>();
        for (Setting label : all(Key.LABELS)) {
            int equals = label.text().indexOf('=');
            if (equals <= 0) {
                throw mistake(Key.LABELS, label, "expected KEY=VALUE");
            }
            Setting other = byKey.put(label.text().substring(0, equals), label);
            boolean sameRank =
                    other != null && other.source().getClass() == label.source().getClass();
            if (other != null && sameRank && !other.text().equals(label.text())) {
                throw mistake(Key.LABELS, label, "conflicts with \"" + other.text() + "\"; remove one");
            }
        }
        Map<String, String> labels = new LinkedHashMap<>();
        List<Row> lines = new ArrayList<>();
        byKey.forEach((key, label) -> {
            labels.put(key, label.text().substring(key.length() + 1));
            lines.add(new Row(label.text(), List.of(label.source())));
        });
        rows.put(Key.LABELS, lines);
        return Collections.unmodifiableMap(labels);
    }

    private List<GenericResource> resources() {
        Map<String, Boolean> isAmount = new HashMap<>();
        return parsed(Key.NODE_GENERIC_RESOURCES, text -> {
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
        String folder = single(Key.REGISTRY_FOR_DOCKER, "", DEFAULT).text();
        return folder.isEmpty() ? Optional.empty() : Optional.of(absolute(Key.REGISTRY_FOR_DOCKER, folder));
    }

    private Configuration.Lan lan() {
        Setting domain = single(Key.LAN_DOMAIN, "", DEFAULT);
        return new Configuration.Lan(
                domain.text().isEmpty() ? "" : convert(Key.LAN_DOMAIN, domain, Settings::domain),
                parsed(
                        Key.LAN_CLIENTS,
                        text -> text.contains("/")
                                ? Subnet.parse(text).network()
                                : new Subnet(ipAddress(text), ipAddress(text).getAddress().length * 8)));
    }

    /** Reads the name of a domain, which people write with a dot at either end too. */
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
        Setting address = single(Key.AUDIT_SYSLOG, "", DEFAULT);
        return address.text().isEmpty() ? "" : convert(Key.AUDIT_SYSLOG, address, SyslogForwarder::checked);
    }

    private Configuration.Log log() {
        Setting level = single(Key.LOG_LEVEL, "info", DEFAULT);
        LogLevel chosen = switch (level.text().toLowerCase(Locale.ROOT)) {
            case "trace" -> LogLevel.TRACE;
            case "debug" -> LogLevel.DEBUG;
            case "info" -> LogLevel.INFO;
            case "warn", "warning" -> LogLevel.WARN;
            case "error", "fatal", "panic" -> LogLevel.ERROR;
            default -> throw mistake(Key.LOG_LEVEL, level, "expected trace, debug, info, warn, error or fatal");
        };
        boolean debug = bool(Key.DEBUG, "false", DEFAULT);
        Setting format = single(Key.LOG_FORMAT, "text", DEFAULT);
        LogFormat chosenFormat = switch (format.text()) {
            case "text" -> LogFormat.TEXT;
            case "json" -> LogFormat.JSON;
            default -> throw mistake(Key.LOG_FORMAT, format, "expected text or json");
        };
        return new Configuration.Log(
                debug && chosen.compareTo(LogLevel.DEBUG) > 0 ? LogLevel.DEBUG : chosen, chosenFormat);
    }

    private Configuration.Engine engine() {
        Setting kind = single(Key.ENGINE, "containerd", DEFAULT);
        boolean wanted = switch (kind.text()) {
            case "containerd" -> true;
            case "none" -> false;
            default -> throw mistake(Key.ENGINE, kind, "expected containerd or none");
        };
        String containerd = single(Key.CONTAINERD, "", DEFAULT).text();
        Map<String, String> runtimes = new TreeMap<>();
        parsed(Key.RUNTIMES, text -> {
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
        Setting normal = single(Key.DEFAULT_RUNTIME, "", DEFAULT);
        if (!normal.text().isEmpty() && !normal.text().equals(CRUN) && !runtimes.containsKey(normal.text())) {
            throw mistake(
                    Key.DEFAULT_RUNTIME,
                    normal,
                    "unknown runtime; expected one of " + String.join(", ", runtimes.keySet()));
        }
        return new Configuration.Engine(
                wanted,
                containerd,
                runtimes,
                normal.text(),
                single(Key.CGROUP_PARENT, "", DEFAULT).text(),
                registries(),
                networks(),
                new ContainerDefaults(this).resolve(),
                buildCacheBytes());
    }

    private long buildCacheBytes() {
        String size = text(Key.BUILDER, "10GB", text -> {
            if (!text.equals(UNLIMITED)) {
                var _ = ByteSizes.parse(text);
            }
        });
        return size.equals(UNLIMITED) ? Long.MAX_VALUE : ByteSizes.parse(size);
    }

    private NetworkSettings networks() {
        alwaysTrue(Key.IPTABLES);
        alwaysTrue(Key.IP6TABLES);
        // Ignored: published ports work without a proxy process.
        bool(Key.USERLAND_PROXY, "false", DEFAULT);
        return new NetworkSettings(
                parsed(Key.DEFAULT_ADDRESS_POOLS, Settings::pool),
                defaultBridge(),
                bool(Key.IP_FORWARD, "true", DEFAULT),
                parsed(Key.HOST_GATEWAY_IPS, text -> Subnet.text(ipAddress(text))),
                networkOptions(),
                parsed(Key.DNS, text -> Subnet.text(ipAddress(text))),
                parsed(Key.DNS_SEARCH, Function.identity()),
                parsed(Key.DNS_OPTS, Function.identity()));
    }

    private Map<String, Map<String, String>> networkOptions() {
        Map<String, Map<String, String>> options = new TreeMap<>();
        each(Key.DEFAULT_NETWORK_OPTS, text -> {
            String[] driver = ContainerDefaults.option(text);
            String[] option = ContainerDefaults.option(driver[1]);
            options.computeIfAbsent(driver[0], _ -> new TreeMap<>()).put(option[0], option[1]);
        });
        return options;
    }

    private NetworkSettings.DefaultBridge defaultBridge() {
        Setting link = single(Key.BRIDGE, "", DEFAULT);
        boolean own = link.text().isEmpty() || link.text().equals(NetworkSettings.DefaultBridge.NOWHERE);
        NetworkSettings.Addresses four = addresses(false, Key.BIP, Key.FIXED_CIDR, Key.DEFAULT_GATEWAY, own);
        boolean six = bool(Key.IPV6, "false", DEFAULT);
        NetworkSettings.Addresses more = addresses(true, Key.BIP6, Key.FIXED_CIDR_V6, Key.DEFAULT_GATEWAY_V6, own);
        Setting mtu = single(Key.MTU, "0", DEFAULT);
        return new NetworkSettings.DefaultBridge(
                link.text(),
                four,
                six ? Optional.of(more) : Optional.empty(),
                convert(Key.MTU, mtu, text -> {
                    int bytes = wholeNumber(text);
                    if (bytes != 0 && (bytes < MTU_MIN || bytes > MTU_MAX)) {
                        throw new IllegalArgumentException(
                                "expected " + MTU_MIN + " to " + MTU_MAX + ", or 0 for the default");
                    }
                    return bytes;
                }),
                bool(Key.ICC, "true", DEFAULT),
                bool(Key.IP_MASQ, "true", DEFAULT),
                address(Key.IP));
    }

    /** Takes a key that has one value only: without the rules, containers would reach nobody. */
    private void alwaysTrue(Key key) {
        Setting setting = single(key, "true", DEFAULT);
        if (!bool(key, setting)) {
            throw mistake(
                    key,
                    setting,
                    "cannot be disabled: Skep keeps the rules that containers need in its own"
                            + " nftables table; remove it");
        }
    }

    private String address(Key key) {
        Setting address = single(key, "", DEFAULT);
        return address.text().isEmpty() ? "" : convert(key, address, text -> Subnet.text(ipAddress(text)));
    }

    /** Reads the addresses of one family at the default bridge, which must fit into each other. */
    private NetworkSettings.Addresses addresses(boolean six, Key bridge, Key range, Key gateway, boolean ownBridge) {
        String family = six ? "IPv6" : "IPv4";
        Function<String, Subnet> parser = text -> {
            Subnet subnet = Subnet.parse(text);
            if (subnet.isIpv4() == six) {
                throw new IllegalArgumentException("expected an " + family + " subnet");
            }
            return subnet;
        };
        Setting bridgeText = single(bridge, "", DEFAULT);
        Optional<Subnet> around = Optional.empty();
        if (!bridgeText.text().isEmpty()) {
            Subnet subnet = convert(bridge, bridgeText, parser);
            if (!ownBridge) {
                throw mistake(
                        bridge,
                        bridgeText,
                        "conflicts with \"bridge\": an existing bridge keeps its own address; remove one");
            }
            if (subnet.equals(subnet.network())) {
                throw mistake(
                        bridge,
                        bridgeText,
                        "expected the bridge's own address, such as " + Subnet.text(subnet.at(1)) + "/"
                                + subnet.length());
            }
            around = Optional.of(subnet.network());
        }
        Setting rangeText = single(range, "", DEFAULT);
        if (!rangeText.text().isEmpty()) {
            Subnet part = convert(range, rangeText, parser);
            if (around.isPresent() && !around.get().contains(part)) {
                throw mistake(range, rangeText, "not within the bridge subnet " + around.get());
            }
            around = around.or(() -> Optional.of(part.network()));
        }
        Setting gatewayText = single(gateway, "", DEFAULT);
        if (!gatewayText.text().isEmpty()) {
            InetAddress address = convert(gateway, gatewayText, Settings::ipAddress);
            if (around.isEmpty() || !around.get().contains(address)) {
                throw mistake(
                        gateway, gatewayText, "not within the bridge subnet set by " + bridge.key + " or " + range.key);
            }
        }
        return new NetworkSettings.Addresses(bridgeText.text(), rangeText.text(), gatewayText.text());
    }

    private RegistrySettings registries() {
        RegistrySettings normal = RegistrySettings.DEFAULT;
        return new RegistrySettings(
                parsed(Key.REGISTRY_MIRRORS, text -> {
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
                parsed(Key.INSECURE_REGISTRIES, text -> {
                    String host = INSECURE_SCHEME.matcher(text).replaceFirst("$1");
                    if (host.contains("://")) {
                        throw new IllegalArgumentException("expected HOST, HOST:PORT or CIDR");
                    }
                    return host;
                }),
                normal.certificates(),
                proxies(),
                positive(Key.MAX_CONCURRENT_DOWNLOADS, normal.downloadsMax()),
                positive(Key.MAX_CONCURRENT_UPLOADS, normal.uploadsMax()),
                positive(Key.MAX_DOWNLOAD_ATTEMPTS, normal.attemptsMax()),
                normal.retryPause(),
                normal.silenceMax());
    }

    /** Returns them by the names of the variables whose place they take. */
    private Map<String, String> proxies() {
        Map<String, String> proxies = new TreeMap<>();
        for (Map.Entry<String, Key> each : PROXIES.entrySet()) {
            String text = text(each.getValue(), "");
            if (!text.isEmpty()) {
                proxies.put(each.getKey(), text);
            }
        }
        return proxies;
    }

    private int positive(Key key, int standard) {
        Setting number = single(key, Integer.toString(standard), DEFAULT);
        return convert(key, number, text -> {
            int value = wholeNumber(text);
            if (value < 0) {
                throw new IllegalArgumentException("expected a positive integer, or 0 for the default");
            }
            return value == 0 ? standard : value;
        });
    }

    private static int wholeNumber(String text) {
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

    private Optional<Endpoint> metricsAddress() {
        Setting address = single(Key.METRICS_ADDR, "", DEFAULT);
        if (address.text().isEmpty()) {
            return Optional.empty();
        }
        return Optional.of(convert(Key.METRICS_ADDR, address, text -> {
            Endpoint endpoint = endpoint(text, -1);
            if (endpoint.port() < 0) {
                throw new IllegalArgumentException("expected HOST:PORT");
            }
            return endpoint;
        }));
    }

    private Optional<Duration> shutdownTimeout() {
        Setting timeout = single(Key.SHUTDOWN_TIMEOUT, "15", DEFAULT);
        long seconds = INTEGER.matcher(timeout.text()).matches() ? Long.parseLong(timeout.text()) : -2;
        if (seconds < -1 || seconds > LONGEST_SHUTDOWN.toSeconds()) {
            throw mistake(
                    Key.SHUTDOWN_TIMEOUT,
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

    private static Endpoint endpoint(String text, int defaultPort) {
        String bracketed =
                text.chars().filter(c -> c == ':').count() > 1 && !text.startsWith("[") ? "[" + text + "]" : text;
        URI uri;
        try {
            uri = URI.create("tcp://" + (bracketed.startsWith(":") ? "0.0.0.0" + bracketed : bracketed));
        } catch (IllegalArgumentException _) {
            throw new IllegalArgumentException("expected HOST:PORT, with an IPv6 address in brackets");
        }
        String host = uri.getHost();
        boolean more = !String.valueOf(uri.getRawPath()).isEmpty() || uri.getUserInfo() != null;
        if (host == null || more || uri.getPort() > 65535) {
            throw new IllegalArgumentException(
                    "expected HOST:PORT, with an IPv6 address in brackets and a port up to 65535");
        }
        String address = host.startsWith("[") ? host.substring(1, host.length() - 1) : host;
        return new Endpoint(address, uri.getPort() < 0 ? defaultPort : uri.getPort());
    }

    private List<Setting> all(Key key) {
        List<Setting> all = new ArrayList<>(file.getOrDefault(key, List.of()));
        all.addAll(flags.getOrDefault(key, List.of()));
        return all;
    }

    private <T> List<T> parsed(Key key, Function<String, T> parser) {
        return parsed(key, all(key), parser);
    }

    /** Parses and collapses equal values; their rows are in the same order. */
    private <T> List<T> parsed(Key key, List<Setting> written, Function<String, T> parser) {
        Map<T, LinkedHashSet<Source>> values = new LinkedHashMap<>();
        Map<String, T> known = new HashMap<>();
        for (Setting setting : written) {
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
    private static <T> String shown(T value, List<Setting> written, Map<String, T> known) {
        if (value instanceof Host || value instanceof Endpoint) {
            return value.toString();
        }
        return written.stream()
                .map(Setting::text)
                .filter(text -> value.equals(known.get(text)))
                .findFirst()
                .orElseThrow();
    }

    /** Takes the last flag, else the file's value, else the fallback. */
    private Setting single(Key key, String fallback, Source fallbackSource) {
        List<Setting> all = all(key);
        boolean emptied = !all.isEmpty() && all.getLast().text().isEmpty() && key != Key.PIDFILE;
        Setting setting = all.isEmpty() || emptied ? new Setting(fallback, fallbackSource) : all.getLast();
        rows.put(key, List.of(new Row(setting.text(), List.of(setting.source()))));
        return setting;
    }

    /** Returns a key's value, or its default. */
    String text(Key key, String standard) {
        return single(key, standard, DEFAULT).text();
    }

    /**
     * Returns a key's validated value, or its default.
     *
     * @param check throws IllegalArgumentException for one that cannot
     */
    String text(Key key, String standard, Consumer<String> check) {
        Setting setting = single(key, standard, DEFAULT);
        return convert(key, setting, text -> {
            check.accept(text);
            return text;
        });
    }

    /** Takes the elements of a list, the strongest last. */
    void each(Key key, Consumer<String> taker) {
        parsed(key, text -> {
            taker.accept(text);
            return text;
        });
    }

    /**
     * Checks what belongs together, if somebody set the key; what is wrong is told of its first value.
     *
     * @param check throws IllegalArgumentException
     */
    void check(Key key, Runnable check) {
        all(key).stream()
                .findFirst()
                .ifPresent(first -> convert(key, first, text -> {
                    check.run();
                    return text;
                }));
    }

    boolean isTrue(Key key) {
        return bool(key, "false", DEFAULT);
    }

    private boolean bool(Key key, String fallback, Source fallbackSource) {
        return bool(key, single(key, fallback, fallbackSource));
    }

    private static boolean bool(Key key, Setting setting) {
        return switch (setting.text()) {
            case "true" -> true;
            case "false" -> false;
            default -> throw mistake(key, setting, "expected true or false");
        };
    }

    private Path path(Key key, Path fallback) {
        return path(key, fallback, DEFAULT);
    }

    private Path path(Key key, Path fallback, Source fallbackSource) {
        return absolute(key, single(key, fallback.toString(), fallbackSource).text());
    }

    /** Relative paths are relative to the working folder, as with dockerd. */
    private Path absolute(Key key, String text) {
        try {
            return Path.of(text).toAbsolutePath().normalize();
        } catch (InvalidPathException e) {
            throw mistake(
                    key, new Setting(text, rowsOf(key).getFirst().sources().getFirst()), INVALID_PATH);
        }
    }

    private List<Row> rowsOf(Key key) {
        @Nullable List<Row> lines = rows.get(key);
        return lines == null ? List.of() : lines;
    }

    private static <T> T convert(Key key, Setting setting, Function<String, T> parser) {
        try {
            return parser.apply(setting.text());
        } catch (InvalidPathException e) {
            throw mistake(key, setting, INVALID_PATH);
        } catch (IllegalArgumentException e) {
            throw mistake(key, setting, String.valueOf(e.getMessage()));
        }
    }

    private static ConfigurationException mistake(Key key, Setting setting, String message) {
        String subject = setting.source() instanceof Source.Flag ? "" : key.key + ": ";
        return ConfigurationException.value(
                key, setting.source() + ": " + subject + "\"" + setting.text() + "\": " + message);
    }
}
