package io.skep.compose.export;

import io.skep.apitypes.stack.StackFiles;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.common.volume.MountLabels;
import io.skep.compose.file.SourceFiles;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** The top-level networks, volumes, secrets and configs of an exported stack. Each method returns the key to use. */
final class StackDeclarations {
    private static final List<String> SECTIONS = List.of("networks", "volumes", "secrets", "configs");

    private final String stack;
    private final Map<String, JsonView> networksByIdAndName = new HashMap<>();
    private final Map<String, Map<String, ComposeMapping>> sections = new HashMap<>();
    private final Map<List<String>, String> keysBySectionAndName = new HashMap<>();
    private final Map<String, String> variables = new TreeMap<>();
    private final List<StackFiles.File> files = new ArrayList<>();

    StackDeclarations(String stack, List<JsonView> networks) {
        this.stack = stack;
        for (JsonView network : networks) {
            networksByIdAndName.put(network.text("Id"), network);
            networksByIdAndName.put(network.text("Name"), network);
        }
    }

    /** Returns a name without the stack's prefix. */
    String shortName(String name) {
        return name.startsWith(stack + "_") ? name.substring(stack.length() + 1) : name;
    }

    /** Returns an object's labels without those that a deployment adds. */
    static Map<String, String> ownLabels(JsonView object) {
        Map<String, String> labels = object.texts("Labels");
        labels.remove(StackLabels.NAMESPACE);
        labels.remove(StackLabels.IMAGE);
        labels.remove(SkepLabel.COMPOSE.key(), "true");
        labels.remove(SkepLabel.COMPOSE_RESTART.key());
        labels.remove(SkepLabel.COMPOSE_EXPOSE.key(), "");
        labels.remove(SkepLabel.NEAR_CONSTRAINTS.key());
        MountLabels.ALL.forEach(labels::remove);
        return labels;
    }

    /** Moves a value to {@code .env}. Services share a variable if they have the same name and value. */
    ComposeMapping.Variable variable(String name, String value) {
        String wanted = name.replaceAll("\\W|^(?=\\d|$|PWD$|COMPOSE_)", "_");
        String free = wanted;
        for (int suffix = 2; !variables.getOrDefault(free, value).equals(value); suffix++) {
            free = wanted + "_" + suffix;
        }
        variables.put(free, value);
        return new ComposeMapping.Variable(free);
    }

    Map<String, String> variables() {
        return variables;
    }

    /** Adds a file beside the Compose file, and returns its name. */
    String file(String name, byte[] content) {
        files.add(SourceFiles.file(name, StackFiles.Kind.OTHER, content));
        return name;
    }

    List<StackFiles.File> files() {
        return files;
    }

    String networkName(String target) {
        JsonView network = networksByIdAndName.get(target);
        return network == null ? target : network.text("Name");
    }

    String network(String target) {
        JsonView network = networksByIdAndName.get(target);
        if (network == null || !belongsToStack(network)) {
            return external("networks", networkName(target));
        }
        Map<String, String> options = network.texts("Options");
        options.remove("com.docker.network.driver.overlay.vxlanid_list");
        return owned(
                "networks",
                network.text("Name"),
                new ComposeMapping()
                        .putUnless("overlay", "driver", network.text("Driver"))
                        .put("driver_opts", options)
                        .put("attachable", network.flag("Attachable"))
                        .put("internal", network.flag("Internal"))
                        .put("enable_ipv6", network.flag("EnableIPv6"))
                        .put("labels", ownLabels(network)));
    }

    /** @param options the {@code VolumeOptions} of a mount */
    String volume(String name, JsonView options) {
        if (!belongsToStack(options)) {
            return external("volumes", name);
        }
        return owned(
                "volumes",
                name,
                new ComposeMapping()
                        .put("driver", options.text("DriverConfig", "Name"))
                        .put("driver_opts", options.at("DriverConfig", "Options"))
                        .put("labels", ownLabels(options)));
    }

    /** Secrets and configs are always external, so that the file needs no content. */
    String external(String section, String name) {
        return keysBySectionAndName.computeIfAbsent(List.of(section, name), _ -> {
            String key = freeKey(section, name);
            section(section).put(key, new ComposeMapping().put("external", true).putUnless(key, "name", name));
            return key;
        });
    }

    private String owned(String section, String name, ComposeMapping settings) {
        return keysBySectionAndName.computeIfAbsent(List.of(section, name), _ -> {
            String key = freeKey(section, name);
            section(section).put(key, settings.putUnless(stack + "_" + key, "name", name));
            return key;
        });
    }

    private String freeKey(String section, String name) {
        String wanted = shortName(name).replaceAll("[^A-Za-z0-9._-]", "-");
        String key = wanted;
        for (int suffix = 2; section(section).containsKey(key); suffix++) {
            key = wanted + "-" + suffix;
        }
        return key;
    }

    private Map<String, ComposeMapping> section(String name) {
        return sections.computeIfAbsent(name, _ -> new TreeMap<>());
    }

    private boolean belongsToStack(JsonView object) {
        return object.text("Labels", StackLabels.NAMESPACE).equals(stack);
    }

    void addTo(ComposeMapping file) {
        section("networks")
                .entrySet()
                .removeIf(entry -> entry.getKey().equals("default")
                        && entry.getValue().toMap().isEmpty());
        SECTIONS.forEach(name -> file.put(name, section(name)));
    }
}
