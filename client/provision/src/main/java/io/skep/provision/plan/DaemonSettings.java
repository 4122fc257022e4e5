package io.skep.provision.plan;

import io.skep.common.json.JsonView;
import io.skep.provision.host.DaemonFacts;
import io.skep.provision.host.HostFacts;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.inventory.InventoryHost;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A host's {@code daemon.json}: its own settings, with those of {@code cluster.yaml}, mutual TLS and log rotation
 * merged into them.
 *
 * @param managed the keys that were merged, each with the host's own value or null
 */
public record DaemonSettings(Map<String, @Nullable Object> values, Map<String, @Nullable Object> managed) {
    public static final int API_PORT = 2376;

    /** The shared settings that Docker Engines get too. dockerd does not start with a key that only Skep has. */
    private static final Set<String> FOR_DOCKER = Set.of(
            "debug",
            "default-address-pools",
            "default-ulimits",
            "dns",
            "dns-opts",
            "dns-search",
            "insecure-registries",
            "labels",
            "log-driver",
            "log-level",
            "log-opts",
            "max-concurrent-downloads",
            "max-concurrent-uploads",
            "metrics-addr",
            "mtu",
            "registry-mirrors");

    /** Returns the host's own settings, as they would be without {@code skep cluster}. */
    public static DaemonSettings original(DaemonFacts daemon) {
        Map<String, @Nullable Object> values = daemon.settings().fields();
        daemon.managed().fields().forEach((key, own) -> {
            if (own == null) {
                values.remove(key);
            } else {
                values.put(key, own);
            }
        });
        return new DaemonSettings(values, Map.of());
    }

    /** Merges the file's settings, and the {@code derived} ones that the plan needs, into the host's own. */
    static DaemonSettings desired(
            Inventory inventory, InventoryHost host, HostFacts facts, Map<String, Object> derived) {
        DaemonFacts daemon = facts.daemon();
        Map<String, @Nullable Object> own = original(daemon).values();
        Map<String, Object> wanted = new LinkedHashMap<>(derived);
        inventory.daemon().forEach((key, value) -> {
            if (host.runsSkep() || FOR_DOCKER.contains(key)) {
                wanted.put(key, value);
            }
        });
        wanted.putAll(host.daemon());
        if (facts.machine().windows()) {
            removeLinuxSettings(wanted);
        }
        Map<String, @Nullable Object> values = new LinkedHashMap<>(own);
        values.putAll(wanted);
        JsonView merged = new JsonView(values);

        wanted.put("hosts", listeners(merged, daemon));
        wanted.put("tlsverify", true);
        wanted.put("tlscacert", daemon.tls().directory() + "ca.pem");
        wanted.put("tlscert", daemon.tls().directory() + "server-cert.pem");
        wanted.put("tlskey", daemon.tls().directory() + "server-key.pem");
        if (values.containsKey("tls")) {
            wanted.put("tls", true);
        }
        Map<String, @Nullable Object> logOptions = merged.fields("log-opts");
        if (merged.text("log-driver").matches("|json-file")
                && !logOptions.containsKey("max-size")
                && !daemon.service().command().contains("--log-")) {
            logOptions.put("max-size", "10m");
            logOptions.putIfAbsent("max-file", "3");
            wanted.put("log-opts", logOptions);
        }
        values.putAll(wanted);
        Map<String, @Nullable Object> managed = new LinkedHashMap<>();
        wanted.keySet().forEach(key -> managed.put(key, own.get(key)));
        return new DaemonSettings(values, managed);
    }

    /** dockerd for Windows does not start with these. */
    private static void removeLinuxSettings(Map<String, Object> settings) {
        settings.remove("default-address-pools");
        settings.remove("default-ulimits");
        if (settings.remove("log-driver", "journald")) {
            settings.remove("log-opts");
        }
    }

    private static List<String> listeners(JsonView merged, DaemonFacts daemon) {
        Set<String> hosts = new LinkedHashSet<>();
        merged.list("hosts").forEach(host -> hosts.add(host.text()));
        if (daemon.service().localListeners().contains("fd://")) {
            hosts.removeIf(host -> host.matches("unix://(/var)?/run/docker\\.sock"));
        }
        hosts.addAll(daemon.service().localListeners());
        if (hosts.stream().noneMatch(host -> host.matches("tcp://(?!127\\.|localhost|\\[::1]).+:" + API_PORT))) {
            hosts.removeIf(host -> host.matches("tcp://.*:" + API_PORT));
            hosts.add("tcp://0.0.0.0:" + API_PORT);
        }
        daemon.service().tcpListeners().stream()
                .filter(host -> !host.endsWith(":" + API_PORT))
                .forEach(hosts::add);
        return List.copyOf(hosts);
    }

    /** Returns the host's TCP listeners whose clients mutual TLS locks out until they have a new certificate. */
    static List<String> newlySecuredListeners(DaemonFacts daemon) {
        if (daemon.settings().flag("tlsverify")) {
            return List.of();
        }
        return Stream.concat(daemon.settings().strings("hosts").stream(), daemon.service().tcpListeners().stream())
                .filter(host -> host.startsWith("tcp://"))
                .toList();
    }

    /** Returns the keys in which the host's file differs. */
    Set<String> changedKeys(DaemonFacts daemon) {
        Set<String> keys = new TreeSet<>(values.keySet());
        keys.addAll(daemon.settings().fields().keySet());
        keys.removeIf(key -> Objects.equals(values.get(key), daemon.setting(key)));
        return keys;
    }

    /** Returns whether the node has a container engine. */
    public boolean runsContainers() {
        return !"none".equals(values.get("engine"));
    }
}
