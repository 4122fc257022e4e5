package io.skep.provision.plan;

import io.skep.common.json.JsonView;
import io.skep.provision.host.HostFacts;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.inventory.InventoryHost;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The settings of a host's {@code daemon.json} that its apps need on another machine too. */
public record PortableSettings(Map<String, Object> values) {
    public static final PortableSettings NONE = new PortableSettings(Map.of());

    /** The keys of a group only make sense together. */
    private static final List<List<String>> GROUPS = List.of(
            List.of("registry-mirrors"),
            List.of("insecure-registries"),
            List.of("default-address-pools"),
            List.of("default-ulimits"),
            List.of("dns", "dns-opts", "dns-search"),
            List.of("log-driver", "log-opts"));

    /** Returns those of a host that the file does not give to all hosts already. */
    public static PortableSettings of(Inventory inventory, InventoryHost host, HostFacts facts) {
        Map<String, @Nullable Object> settings =
                DaemonSettings.original(facts.daemon()).values();
        settings.putAll(host.daemon());
        // That server is lost with the host.
        if (new JsonView(settings)
                .strings("dns").stream()
                        .anyMatch(server ->
                                server.startsWith("127.") || facts.machine().owns(server))) {
            settings.remove("dns");
        }
        return new PortableSettings(without(settings, inventory.daemon()));
    }

    /** Returns those that a new host has not set itself. */
    public Map<String, Object> missingOn(HostFacts facts) {
        return without(values, DaemonSettings.original(facts.daemon()).values());
    }

    private static Map<String, Object> without(
            Map<String, ? extends @Nullable Object> settings, Map<String, ? extends @Nullable Object> present) {
        Map<String, Object> result = new LinkedHashMap<>();
        for (List<String> group : GROUPS) {
            for (String key : Collections.disjoint(group, present.keySet()) ? group : List.<String>of()) {
                Object value = settings.get(key);
                if (value != null) {
                    result.put(key, value);
                }
            }
        }
        return result;
    }
}
