package io.skep.compose.adopt;

import static io.skep.compose.adopt.ComposeDocuments.at;

import io.skep.common.container.Capabilities;
import io.skep.common.json.JsonView;
import io.skep.compose.file.ComposeNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The settings of a service, each reduced to what it means for a container, so that two spellings compare equal. */
final class ServiceSettings {
    private static final String LIMITS = "deploy.resources.limits.";
    private static final String RESERVATIONS = "deploy.resources.reservations.";

    /** @param keys those that decide the setting; the first is its name */
    record Setting(List<String> keys, Function<ComposeNode, Object> meaning) {}

    private final ObservedService observed;
    private final JsonView image;
    private final List<Setting> settings = new ArrayList<>();

    private ServiceSettings(ObservedService observed) {
        this.observed = observed;
        this.image = observed.image().at("Config");
    }

    static List<Setting> of(ObservedService observed) {
        ServiceSettings all = new ServiceSettings(observed);
        all.addProcess();
        all.addHost();
        all.addResources();
        // Docker discards a limit that the kernel lacks, as for memory on a Raspberry Pi. So does Skep.
        Map.of("mem_limit", "MemoryLimit", "mem_reservation", "MemoryLimit", "pids_limit", "PidsLimit")
                .forEach((key, support) ->
                        all.settings.removeIf(setting -> setting.keys().contains(key)
                                && !observed.docker().info().flag(support)));
        return all.settings;
    }

    private void addProcess() {
        ContainerKeys.INHERITED_FIELDS.forEach((key, field) ->
                add(key, node -> textOr(node, image.text(field)).replaceFirst("/$", "")));
        add(this::command, "command", "entrypoint");
        add("tty", ComposeNode::flag);
        add("stdin_open", ComposeNode::flag);
        add("healthcheck", this::healthcheck);
        add(
                "stop_grace_period",
                node -> node.isPresent() ? Duration.ofNanos(node.number()).toSeconds() : 10L);
        add(ServiceSettings::restart, "restart", "deploy.restart_policy");
        add(
                service -> {
                    ComposeNode replicas = service.get("scale").or(at(service, "deploy.replicas"));
                    return replicas.isPresent() ? replicas.number() : 1L;
                },
                "scale",
                "deploy.replicas");
        add("logging", this::logging);
    }

    private void addHost() {
        for (String key : ContainerKeys.HOST_FIELDS.keySet()) {
            add(key, node -> List.of(node.text(), node.flag(), node.number(), node.texts(), node.pairs()));
        }
        String hostname = observed.hostConfig().text("NetworkMode").equals("host")
                ? observed.docker().info().text("Name")
                : "";
        add("hostname", node -> textOr(node, hostname));
        add("container_name", node -> observed.isGeneratedName(node.text()) ? "" : node.text());
        add("extra_hosts", node -> Set.copyOf(node.texts()));
        add("tmpfs", node -> Set.copyOf(node.texts()));
        for (String key : List.of("cap_add", "cap_drop")) {
            add(key, node -> node.texts().stream().map(Capabilities::canonical).collect(Collectors.toSet()));
        }
        add("ipc", node -> node.text().matches("private|shareable") ? "" : node.text());
        add("runtime", node -> textOr(node, observed.docker().info().text("DefaultRuntime")));
        add(ServiceSettings::devices, "devices", "gpus", RESERVATIONS + "devices");
    }

    private void addResources() {
        add(
                service -> {
                    long memory = at(service, LIMITS + "memory")
                            .or(service.get("mem_limit"))
                            .number();
                    long total = service.get("memswap_limit").number();
                    return List.of(
                            memory, total == 0 || !observed.docker().info().flag("SwapLimit") ? 2 * memory : total);
                },
                "mem_limit",
                "memswap_limit",
                LIMITS + "memory");
        add(
                service -> at(service, RESERVATIONS + "memory")
                        .or(service.get("mem_reservation"))
                        .number(),
                "mem_reservation",
                RESERVATIONS + "memory");
        // Compose computes with single precision.
        add(
                service -> List.of(
                        Math.round(at(service, LIMITS + "cpus")
                                        .or(service.get("cpus"))
                                        .decimal()
                                        .doubleValue()
                                * 1000),
                        service.get("cpu_quota").number(),
                        service.get("cpu_period").number()),
                "cpus",
                "cpu_quota",
                "cpu_period",
                LIMITS + "cpus");
        add(
                service -> Math.max(
                        0,
                        at(service, LIMITS + "pids")
                                .or(service.get("pids_limit"))
                                .number()),
                "pids_limit",
                LIMITS + "pids");
        add("shm_size", node -> node.number() > 0 ? node.number() : ContainerKeys.defaultShmBytes(observed));
        add("ulimits", node -> {
            Map<String, Object> limits = new HashMap<>();
            observed.settings()
                    .members("default-ulimits")
                    .forEach((name, limit) -> limits.put(name, List.of(limit.number("Soft"), limit.number("Hard"))));
            node.members()
                    .forEach((name, limit) -> limits.put(
                            name,
                            List.of(
                                    limit.get("soft").number(),
                                    limit.get("hard").number())));
            return limits;
        });
    }

    private Object command(ComposeNode service) {
        ComposeNode entrypoint = service.get("entrypoint");
        List<String> words = new ArrayList<>(entrypoint.isPresent() ? entrypoint.texts() : image.strings("Entrypoint"));
        if (words.equals(List.of(""))) {
            words.clear();
        }
        words.addAll(
                entrypoint.isPresent() || service.get("command").isSet()
                        ? service.get("command").texts()
                        : image.strings("Cmd"));
        return words;
    }

    private Object healthcheck(ComposeNode check) {
        JsonView inherited = image.at("Healthcheck");
        List<String> test = check.get("test").isSet() ? check.get("test").texts() : inherited.strings("Test");
        if (check.get("disable").flag() || test.isEmpty() || test.getFirst().equals("NONE")) {
            return List.of();
        }
        Map<String, String> fields = new TreeMap<>(ContainerKeys.HEALTH_DURATIONS);
        fields.put("retries", "Retries");
        List<Object> values = new ArrayList<>(test);
        fields.forEach((key, field) ->
                values.add(check.get(key).number() != 0 ? check.get(key).number() : inherited.number(field)));
        return values;
    }

    private static Object restart(ComposeNode service) {
        ComposeNode policy = at(service, "deploy.restart_policy");
        String text = policy.isPresent()
                ? policy.get("condition").text() + ":"
                        + policy.get("max_attempts").number()
                : service.get("restart").text();
        return text.startsWith("on-failure")
                ? text.replaceFirst(":0$", "")
                : text.matches("(always|unless-stopped|any).*") ? "always" : "no";
    }

    private Object logging(ComposeNode logging) {
        String usual = observed.docker().info().text("LoggingDriver");
        String driver = textOr(logging.get("driver"), usual);
        Map<String, String> options = driver.equals(usual) ? observed.settings().texts("log-opts") : new HashMap<>();
        options.putAll(logging.get("options").pairs());
        return List.of(driver, options);
    }

    private static Object devices(ComposeNode service) {
        Set<String> devices = new HashSet<>();
        for (ComposeNode device : service.get("devices").items()) {
            String source = device.get("source").text();
            devices.add(
                    source.startsWith("/")
                            ? source + ":" + textOr(device.get("target"), source) + ":"
                                    + textOr(device.get("permissions"), "rwm")
                            : source);
        }
        Stream.of(service.get("gpus"), at(service, RESERVATIONS + "devices"))
                .flatMap(list -> list.items().stream())
                .forEach(request -> devices.addAll(
                        request.get("device_ids").isSet()
                                ? request.get("device_ids").texts()
                                : List.of("count "
                                        + textOr(request.get("count"), "all").replace("-1", "all"))));
        return devices;
    }

    /** Returns a port in the short syntax. */
    static String port(ComposeNode port) {
        String address = port.get("host_ip").text();
        String published = port.get("published").text();
        return (address.matches("|0\\.0\\.0\\.0|::") ? "" : address + ":")
                + (published.matches("0?") ? "" : published + ":")
                + port.get("target").number() + "/" + textOr(port.get("protocol"), "tcp");
    }

    static String textOr(ComposeNode node, String otherwise) {
        return node.isSet() ? node.text() : otherwise;
    }

    private void add(String key, Function<ComposeNode, Object> meaning) {
        add(service -> meaning.apply(service.get(key)), key);
    }

    private void add(Function<ComposeNode, Object> meaning, String... keys) {
        settings.add(new Setting(List.of(keys), meaning));
    }
}
