package io.skep.engine.log;

import io.netty.channel.EventLoopGroup;
import io.skep.common.EngineException;
import io.skep.common.text.ByteSizes;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.LogConfig;
import io.skep.linux.HostMachine;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.ZoneId;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ExecutorService;
import java.util.function.Function;

/** Validates log driver options and opens container logs. */
public final class LogDrivers {
    public static final String DEFAULT = "json-file";

    /** Uses the json-file format, in files that are private to the engine. */
    private static final String LOCAL = "local";

    private static final String SYSLOG = "syslog";
    private static final String JOURNALD = "journald";
    private static final String GELF = "gelf";
    private static final String FLUENTD = "fluentd";

    /** All drivers, including those unavailable on this host. */
    public static final List<String> ALL = List.of(FLUENTD, GELF, JOURNALD, DEFAULT, LOCAL, "none", SYSLOG);

    /** journald's socket. */
    public static final Path JOURNAL = Path.of("/run/systemd/journal/socket");

    /** Options that every driver accepts. Only forwarding drivers use the cache options. */
    private static final Set<String> COMMON_OPTIONS =
            Set.of("mode", "max-buffer-size", "cache-disabled", "cache-max-size", "cache-max-file", "cache-compress");

    private static final String FLUENTD_ACKNOWLEDGED = "fluentd-request-ack";

    private static final Set<String> FILE_OPTIONS = Set.of("max-size", "max-file", "compress");
    private static final Set<String> DETAIL_OPTIONS = Set.of("labels", "labels-regex", "env", "env-regex", "tag");
    private static final Set<String> SYSLOG_OPTIONS = Set.of(
            "syslog-address",
            "syslog-facility",
            "syslog-format",
            LogServer.CA_CERTIFICATE,
            LogServer.CERTIFICATE,
            LogServer.KEY,
            LogServer.SKIP_VERIFY);

    private static final Set<String> GELF_OPTIONS = Set.of(
            "gelf-address",
            "gelf-compression-type",
            "gelf-compression-level",
            "gelf-tcp-max-reconnect",
            "gelf-tcp-reconnect-delay");

    /** The wait and retry options are ignored, because an unreachable server never blocks a container. */
    private static final Set<String> FLUENTD_OPTIONS = Set.of(
            "fluentd-address",
            "fluentd-async",
            "fluentd-async-connect",
            "fluentd-async-reconnect-interval",
            "fluentd-buffer-limit",
            "fluentd-max-retries",
            FLUENTD_ACKNOWLEDGED,
            "fluentd-retry-wait",
            "fluentd-sub-second-precision",
            "fluentd-write-timeout");

    /** Default rotation options of the local driver and of the local copy of a forwarded log. */
    private static final Map<String, String> LOCAL_DEFAULTS =
            Map.of("max-size", "20m", "max-file", "5", "compress", "true");

    /** Prefix of the options for the local copy of a forwarded log. */
    public static final String CACHE = "cache-";

    private static final String NON_BLOCKING = "non-blocking";
    private static final long BUFFER_BYTES = 1 << 20;

    private final Function<String, Path> directories;
    private final EventLoopGroup loops;
    private final ExecutorService executor;
    private final Path journal;

    /**
     * @param loops event loops for log server connections
     * @param executor virtual threads
     * @param journal path of journald's socket, which need not exist
     */
    public LogDrivers(
            Function<String, Path> directories, EventLoopGroup loops, ExecutorService executor, Path journal) {
        this.directories = directories;
        this.loops = loops;
        this.executor = executor;
        this.journal = journal;
    }

    /** Returns the drivers available on this host. Without journald, tasks that need it are scheduled elsewhere. */
    public static List<String> names() {
        return ALL.stream()
                .filter(each -> !each.equals(JOURNALD) || Files.exists(JOURNAL))
                .toList();
    }

    /** Validates the driver and its options, and checks that the required files and sockets exist on this host. */
    public void check(LogConfig config) {
        checkOptions(config);
        if (config.getType().equals(SYSLOG)) {
            LogServer.ofSyslog(config).requireFiles();
        } else if (config.getType().equals(JOURNALD) && !Files.exists(journal)) {
            throw EngineException.invalid("journald is not enabled on this host: " + journal + " not found");
        }
    }

    /** Validates the driver and its options. */
    public static void checkOptions(LogConfig config) {
        switch (config.getType()) {
            case DEFAULT -> {
                check(config, List.of(FILE_OPTIONS, DETAIL_OPTIONS));
                checkFiles(config, "");
            }
            case LOCAL -> {
                check(config, List.of(FILE_OPTIONS));
                checkFiles(config, "");
            }
            case SYSLOG -> {
                check(config, List.of(SYSLOG_OPTIONS, DETAIL_OPTIONS));
                SyslogEncoder.parseFormat(config.getConfigOrDefault("syslog-format", ""));
                SyslogEncoder.facility(config.getConfigOrDefault("syslog-facility", ""));
                var _ = LogServer.ofSyslog(config);
            }
            case JOURNALD -> check(config, List.of(DETAIL_OPTIONS));
            case GELF -> {
                check(config, List.of(GELF_OPTIONS, DETAIL_OPTIONS));
                var _ = GelfEncoder.compressionType(config);
                var _ = GelfEncoder.level(config);
                var _ = LogServer.ofGelf(config);
            }
            case FLUENTD -> {
                check(config, List.of(FLUENTD_OPTIONS, DETAIL_OPTIONS));
                var _ = FluentdEncoder.isPrecise(config);
                var _ = LogServer.ofFluentd(config);
                if (LogEncoder.booleanOption(config, FLUENTD_ACKNOWLEDGED)) {
                    throw EngineException.invalid(
                            FLUENTD_ACKNOWLEDGED + " is not supported: this engine does not wait for acknowledgements");
                }
            }
            case "none" -> {}
            default ->
                // Clients match Docker's exact message; docker info lists the available drivers.
                throw EngineException.invalid("logger: no log driver named '" + config.getType() + "' is registered");
        }
    }

    private static void check(LogConfig config, List<Set<String>> known) {
        String mode = config.getConfigOrDefault("mode", "");
        if (!Set.of("", "blocking", NON_BLOCKING).contains(mode)) {
            throw EngineException.invalid("logger: logging mode not supported: " + mode);
        }
        if (config.containsConfig("max-buffer-size") && !mode.equals(NON_BLOCKING)) {
            throw EngineException.invalid(
                    "logger: max-buffer-size option is only supported with 'mode=" + NON_BLOCKING + "'");
        }
        bufferBytes(config);
        String disabled = config.getConfigOrDefault(CACHE + "disabled", "false");
        if (!Set.of("true", "false").contains(disabled)) {
            throw EngineException.invalid("invalid value for option cache-disabled: " + disabled);
        }
        checkFiles(config, CACHE);
        for (String option : new TreeSet<>(config.getConfigMap().keySet())) {
            if (!COMMON_OPTIONS.contains(option) && known.stream().noneMatch(each -> each.contains(option))) {
                throw EngineException.invalid(
                        "unknown log opt '" + option + "' for " + config.getType() + " log driver");
            }
        }
    }

    private static void checkFiles(LogConfig config, String prefix) {
        var _ = sizeBytes(config, prefix);
        int files = files(config, prefix);
        if (files < 1) {
            throw EngineException.invalid(prefix + "max-file cannot be less than 1");
        }
    }

    /** Opens the log of a container. */
    public ContainerLog open(ContainerRecord container) throws IOException {
        LogConfig config = container.getHostConfig().getLogConfig();
        return switch (config.getType()) {
            case "none" -> new NoLog();
            case SYSLOG ->
                forwarded(
                        container,
                        new ForwardedLog.Destination(
                                each -> syslog(each, config),
                                LogServer.ofSyslog(config),
                                bufferBytes(config),
                                isBlocking(config)));
            case JOURNALD ->
                forwarded(
                        container,
                        new ForwardedLog.Destination(
                                each -> new JournaldEncoder(each, LogDetails.of(each, LogDetails.DEFAULT_TAG)),
                                new LogServer.UnixSocket(journal, true),
                                bufferBytes(config),
                                isBlocking(config)));
            case GELF -> {
                LogServer server = LogServer.ofGelf(config);
                yield forwarded(
                        container,
                        new ForwardedLog.Destination(
                                each -> new GelfEncoder(
                                        each,
                                        LogDetails.of(each, LogDetails.DEFAULT_TAG),
                                        HostMachine.hostname(),
                                        !(server instanceof LogServer.Gelf)),
                                server,
                                bufferBytes(config),
                                isBlocking(config)));
            }
            case FLUENTD ->
                forwarded(
                        container,
                        new ForwardedLog.Destination(
                                each -> new FluentdEncoder(each, LogDetails.of(each, LogDetails.DEFAULT_TAG)),
                                LogServer.ofFluentd(config),
                                bufferBytes(config),
                                isBlocking(config)));
            default -> files(config, "", file(container), LogDrivers::attributes);
        };
    }

    private ContainerLog forwarded(ContainerRecord container, ForwardedLog.Destination destination) throws IOException {
        // Report invalid options when the container is created rather than when it starts.
        var _ = destination.encoderFactory().apply(container);
        LogConfig config = container.getHostConfig().getLogConfig();
        ContainerLog copy = config.getConfigOrDefault(CACHE + "disabled", "").equals("true")
                ? new NoLog()
                : files(
                        config,
                        CACHE,
                        directories.apply(container.getId()).resolve("container-cached.log"),
                        each -> Map.of());
        return new ForwardedLog(copy, destination, server -> new LogConnection(server, loops), executor);
    }

    private static LogEncoder syslog(ContainerRecord container, LogConfig config) {
        return new SyslogEncoder(
                SyslogEncoder.parseFormat(config.getConfigOrDefault("syslog-format", "")),
                SyslogEncoder.facility(config.getConfigOrDefault("syslog-facility", "")),
                config.getConfigOrDefault("syslog-address", "").startsWith("tcp+tls:"),
                LogDetails.of(container, LogDetails.DEFAULT_TAG).tag(),
                HostMachine.hostname(),
                ZoneId.systemDefault());
    }

    /** Returns the attributes that json-file logs with each line. */
    private static Map<String, String> attributes(ContainerRecord container) {
        LogDetails details = LogDetails.of(container, "");
        if (details.tag().isEmpty()) {
            return details.attributes();
        }
        Map<String, String> all = new TreeMap<>(details.attributes());
        all.put("tag", details.tag());
        return all;
    }

    private static JsonFileLog files(
            LogConfig config, String prefix, Path file, Function<ContainerRecord, Map<String, String>> details)
            throws IOException {
        return new JsonFileLog(
                file,
                sizeBytes(config, prefix),
                files(config, prefix),
                option(config, prefix, "compress", "false").equals("true"),
                details);
    }

    /** Returns the log path that is shown to users. */
    public Path file(ContainerRecord container) {
        return directories.apply(container.getId()).resolve(container.getId() + "-json.log");
    }

    private static boolean isBlocking(LogConfig config) {
        return !config.getConfigOrDefault("mode", "").equals(NON_BLOCKING);
    }

    private static long bufferBytes(LogConfig config) {
        long bytes = bytes("max-buffer-size", config.getConfigOrDefault("max-buffer-size", ""));
        return bytes == 0 ? BUFFER_BYTES : bytes;
    }

    /** Returns a rotation option, or the driver's default for it. */
    private static String option(LogConfig config, String prefix, String name, String defaultValue) {
        return config.getConfigOrDefault(
                prefix + name,
                config.getType().equals(LOCAL) || prefix.equals(CACHE)
                        ? LOCAL_DEFAULTS.getOrDefault(name, defaultValue)
                        : defaultValue);
    }

    private static int files(LogConfig config, String prefix) {
        String text = option(config, prefix, "max-file", "1");
        try {
            return Integer.parseInt(text);
        } catch (NumberFormatException e) {
            throw EngineException.invalid("invalid " + prefix + "max-file \"" + text + "\": expected an integer");
        }
    }

    private static long sizeBytes(LogConfig config, String prefix) {
        return bytes(prefix + "max-size", option(config, prefix, "max-size", ""));
    }

    /** Returns a size, or 0 for none. */
    private static long bytes(String option, String text) {
        if (text.isEmpty() || text.equals("-1")) {
            return 0;
        }
        try {
            return ByteSizes.parse(text);
        } catch (IllegalArgumentException e) {
            throw EngineException.invalid(option + " " + e.getMessage());
        }
    }
}
