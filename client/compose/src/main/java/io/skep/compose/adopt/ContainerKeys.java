package io.skep.compose.adopt;

import static io.skep.compose.adopt.ComposeDocuments.setUnlessEmpty;

import io.skep.common.json.JsonView;
import io.skep.common.text.ByteSizes;
import io.skep.common.volume.MountLabels;
import io.skep.http.DockerSnapshot;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Describes a container with the keys of a Compose service, leaving out the defaults of its image and of Docker. */
final class ContainerKeys {
    /** The fields of {@code HostConfig} that have their key's value. */
    static final Map<String, String> HOST_FIELDS = new TreeMap<>(Map.ofEntries(
            Map.entry("read_only", "ReadonlyRootfs"),
            Map.entry("init", "Init"),
            Map.entry("privileged", "Privileged"),
            Map.entry("oom_score_adj", "OomScoreAdj"),
            Map.entry("pid", "PidMode"),
            Map.entry("dns", "Dns"),
            Map.entry("dns_search", "DnsSearch"),
            Map.entry("dns_opt", "DnsOptions"),
            Map.entry("sysctls", "Sysctls"),
            Map.entry("group_add", "GroupAdd"),
            Map.entry("uts", "UTSMode"),
            Map.entry("device_cgroup_rules", "DeviceCgroupRules")));

    /** The fields of {@code Config} that have their key's value, or else the image's. */
    static final Map<String, String> INHERITED_FIELDS =
            new TreeMap<>(Map.of("user", "User", "working_dir", "WorkingDir", "stop_signal", "StopSignal"));

    static final Map<String, String> HEALTH_DURATIONS = new TreeMap<>(Map.of(
            "interval",
            "Interval",
            "timeout",
            "Timeout",
            "start_period",
            "StartPeriod",
            "start_interval",
            "StartInterval"));

    private final ObservedService observed;
    private final ProjectObjects objects;
    private final JsonView config;
    private final JsonView host;
    private final JsonView image;
    private final JsonView info;
    private final Map<String, @Nullable Object> keys = new LinkedHashMap<>();

    ContainerKeys(ObservedService observed, ProjectObjects objects) {
        this.observed = observed;
        this.objects = objects;
        this.config = observed.config();
        this.host = observed.hostConfig();
        this.image = observed.image().at("Config");
        this.info = observed.docker().info();
    }

    /** Returns all keys but those of the image, the mounts and the networks. */
    Map<String, @Nullable Object> derive() {
        HOST_FIELDS.forEach((key, field) -> put(key, host.at(field).value()));
        INHERITED_FIELDS.forEach((key, field) -> putUnless(key, config.text(field), image.text(field)));
        process();
        healthcheck();
        names();
        resources();
        devices();
        security();
        lifecycle();
        put("ports", ports());
        put("extra_hosts", host.strings("ExtraHosts"));
        put(
                "tmpfs",
                host.texts("Tmpfs").entrySet().stream()
                        .map(tmpfs -> tmpfs.getKey() + (tmpfs.getValue().isEmpty() ? "" : ":" + tmpfs.getValue()))
                        .toList());
        return keys;
    }

    private void process() {
        if (!config.strings("Entrypoint").equals(image.strings("Entrypoint"))) {
            keys.put("entrypoint", config.strings("Entrypoint"));
        }
        putUnless("command", config.strings("Cmd"), keys.containsKey("entrypoint") ? List.of() : image.strings("Cmd"));
        Map<String, String> environment = ObservedService.environment(config);
        environment.entrySet().removeAll(ObservedService.environment(image).entrySet());
        put("environment", environment);
        put("tty", config.flag("Tty"));
        put("stdin_open", config.flag("OpenStdin"));
        put(
                "expose",
                config.fields("ExposedPorts").keySet().stream()
                        .filter(port -> !image.has("ExposedPorts", port) && !host.has("PortBindings", port))
                        .toList());
    }

    private void healthcheck() {
        JsonView check = config.at("Healthcheck");
        if (!check.equals(image.at("Healthcheck"))) {
            put("healthcheck.test", check.strings("Test"));
            put("healthcheck.retries", check.number("Retries"));
            HEALTH_DURATIONS.forEach(
                    (key, field) -> putUnless("healthcheck." + key, check.number(field) + "ns", "0ns"));
        }
    }

    private void names() {
        Map<String, String> labels = config.texts("Labels");
        labels.entrySet().removeAll(image.texts("Labels").entrySet());
        labels.keySet().removeIf(label -> label.startsWith("com.docker.compose."));
        put("labels", labels);
        String name = DockerSnapshot.name(observed.container());
        if (observed.replicas() == 1 && !observed.isGeneratedName(name)) {
            put("container_name", name);
        }
        // Tools that recreate a container copy the host name that its predecessor's ID gave it.
        String mode = host.text("NetworkMode");
        if (!config.text("Hostname").matches("[0-9a-f]{12}") && !mode.startsWith("container:")) {
            putUnless("hostname", config.text("Hostname"), mode.equals("host") ? info.text("Name") : "");
        }
    }

    private void resources() {
        long memory = host.number("Memory");
        put("mem_limit", memory);
        put("mem_reservation", host.number("MemoryReservation"));
        if (memory > 0 && info.flag("SwapLimit")) {
            putUnless("memswap_limit", host.number("MemorySwap"), 2 * memory);
        }
        if (host.has("MemorySwappiness") && host.number("MemorySwappiness") >= 0) {
            keys.put("mem_swappiness", host.number("MemorySwappiness"));
        }
        put("cpus", BigDecimal.valueOf(host.number("NanoCpus"), 9));
        put("cpu_quota", host.number("CpuQuota"));
        put("cpu_period", host.number("CpuPeriod"));
        put("pids_limit", Math.max(0, host.number("PidsLimit")));
        putUnless("shm_size", host.number("ShmSize"), defaultShmBytes(observed));
        for (JsonView limit : host.list("Ulimits")) {
            put("ulimits." + limit.text("Name"), Map.of("soft", limit.number("Soft"), "hard", limit.number("Hard")));
        }
    }

    static long defaultShmBytes(ObservedService observed) {
        String size = observed.settings().text("default-shm-size");
        return ByteSizes.parse(size.isEmpty() ? "64m" : size);
    }

    private void devices() {
        List<Object> devices = new ArrayList<>();
        for (JsonView device : host.list("Devices")) {
            devices.add(Map.of(
                    "source",
                    device.text("PathOnHost"),
                    "target",
                    device.text("PathInContainer"),
                    "permissions",
                    device.text("CgroupPermissions")));
        }
        List<Object> gpus = new ArrayList<>();
        for (JsonView request : host.list("DeviceRequests")) {
            List<String> ids = request.strings("DeviceIDs");
            gpus.add(
                    ids.isEmpty()
                            ? Map.of(
                                    "count",
                                    request.number("Count") > 0 ? String.valueOf(request.number("Count")) : "all")
                            : Map.of("driver", request.text("Driver"), "device_ids", ids));
        }
        put("devices", devices);
        put("gpus", gpus);
        putUnless("runtime", host.text("Runtime"), info.text("DefaultRuntime"));
    }

    private void security() {
        put("cap_add", host.strings("CapAdd"));
        put("cap_drop", host.strings("CapDrop"));
        put("ipc", host.text("IpcMode").replaceFirst("^(private|shareable)$", ""));
        List<String> options = new ArrayList<>();
        for (String option : host.strings("SecurityOpt")) {
            if (option.matches("(?s)seccomp[=:]\\s*\\{.*")) {
                String path = "./" + observed.key() + ".seccomp.json";
                objects.keepFile(path, option.substring("seccomp=".length()).getBytes(StandardCharsets.UTF_8));
                options.add("seccomp=" + path);
            } else if (!option.equals("label=disable") || !disablesLabels(host)) {
                options.add(option);
            }
        }
        if (host.has("MaskedPaths") && host.list("MaskedPaths").isEmpty() && !host.flag("Privileged")) {
            options.add("systempaths=unconfined");
        }
        put("security_opt", options);
    }

    /** Returns whether Docker adds the option {@code label=disable} by itself. */
    static boolean disablesLabels(JsonView host) {
        return host.flag("Privileged")
                || host.text("PidMode").equals("host")
                || host.text("IpcMode").equals("host");
    }

    private void lifecycle() {
        long attempts = host.number("RestartPolicy", "MaximumRetryCount");
        String policy = host.text("RestartPolicy", "Name");
        putUnless("restart", policy + (attempts > 0 && policy.equals("on-failure") ? ":" + attempts : ""), "no");
        if (config.has("StopTimeout") && config.number("StopTimeout") >= 0) {
            put("stop_grace_period", config.number("StopTimeout") + "s");
        }
        putUnless("scale", observed.replicas(), 1L);
        JsonView log = host.at("LogConfig");
        if (!log.text("Type").equals(info.text("LoggingDriver"))
                || !log.texts("Config").equals(observed.settings().texts("log-opts"))) {
            put("logging.driver", log.text("Type"));
            put("logging.options", log.texts("Config"));
        }
        Map<String, Object> dependencies = new TreeMap<>();
        for (String entry : MountLabels.entries(config.texts("Labels"), "com.docker.compose.depends_on")) {
            String[] parts = entry.split(":", -1);
            dependencies.put(
                    parts[0],
                    Map.of(
                            "condition",
                            parts.length > 1 && parts[1].startsWith("service_") ? parts[1] : "service_started"));
        }
        put("depends_on", dependencies);
    }

    private List<Object> ports() {
        List<Object> ports = new ArrayList<>();
        host.members("PortBindings").forEach((target, bindings) -> {
            String[] parts = target.split("/", 2);
            for (JsonView binding : bindings.list()) {
                Map<String, @Nullable Object> port = new LinkedHashMap<>();
                port.put("target", parts[0]);
                port.put("protocol", parts.length > 1 ? parts[1] : "tcp");
                setUnlessEmpty(port, "published", binding.text("HostPort").replaceFirst("^0$", ""));
                setUnlessEmpty(port, "host_ip", binding.text("HostIp"));
                ports.add(port);
            }
        });
        return ports;
    }

    private void put(String key, @Nullable Object value) {
        setUnlessEmpty(keys, key, value);
    }

    private void putUnless(String key, Object value, Object implied) {
        if (!value.equals(implied)) {
            put(key, value);
        }
    }
}
