package io.skep.compose.export;

import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.yaml.YamlWriter;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A Compose file that runs a stack's services on one host.
 *
 * @param warnings what the stack does in the cluster, and will not do with this file
 */
public record StackComposeFile(Map<String, Object> document, List<String> warnings) {
    /** The profile of the jobs that {@code docker compose up} must not start. */
    public static final String JOBS_PROFILE = "jobs";

    /** The host that will run the file. */
    public interface Target {
        String hostname();

        String image(JsonView service);

        /** Returns whether a service has run to its end, so that it must not be restarted. */
        boolean hasCompleted(JsonView service);

        /** Returns the mounts there as in a service spec, including a bind for each secret and config. */
        List<JsonView> mounts(JsonView service);
    }

    /** Converts a stack's services. They and the cluster's networks are as the Engine API lists them. */
    public static StackComposeFile of(String stack, List<JsonView> services, List<JsonView> networks, Target target) {
        Map<String, String> keys = new HashMap<>();
        Map<String, JsonView> sorted = new TreeMap<>();
        for (JsonView service : services) {
            keys.put(service.text("Spec", "Name"), key(stack, service));
            sorted.put(key(stack, service), service);
        }
        List<String> warnings = new ArrayList<>();
        NetworkExport networking = new NetworkExport(stack, networks);
        MountExport mounts = new MountExport(stack);
        Map<String, Object> exported = new LinkedHashMap<>();
        sorted.forEach((key, service) -> {
            ExportedService source = new ExportedService(key, service, keys, target.hostname(), warnings::add);
            ComposeMapping out = new ComposeMapping().put("image", target.image(service));
            ContainerExport.addProcess(
                    source.container(),
                    source.container().strings("Env").stream()
                            .map(source::expand)
                            .toList(),
                    out);
            ContainerExport.addSettings(source.task(), source::expand, out);
            out.put("container_name", source.label(SkepLabel.CONTAINER_NAME))
                    .put("labels", ExportedService.ownLabels(source.container()));
            HostOptionExport.addForHost(source, out);
            LifecycleExport.add(source, target.hasCompleted(service), out);
            networking.add(source, out);
            mounts.add(source, target.mounts(service), out);
            source.warnOfClusterFeatures();
            exported.put(key, out.toMap());
        });
        ComposeMapping document = new ComposeMapping()
                .put("name", stack)
                .put("services", exported)
                .put("networks", networking.declared())
                .put("volumes", mounts.declared());
        return new StackComposeFile(document.toMap(), List.copyOf(warnings));
    }

    /** Returns the key of a service in the file. */
    public static String key(String stack, JsonView service) {
        String key = withoutStack(stack, service.text("Spec", "Name"));
        // The name of a service has hyphens where its key had dots.
        return service.list("Spec", "TaskTemplate", "Networks").stream()
                .flatMap(network -> network.strings("Aliases").stream())
                .filter(alias -> alias.replace('.', '-').equals(key))
                .min(String::compareTo)
                .orElse(key);
    }

    /** Returns a key for a network or volume that no other one in its section has. */
    static String freeKey(String stack, String name, Map<String, ?> section) {
        String key = withoutStack(stack, name);
        String free = key;
        for (int number = 2; section.containsKey(free); number++) {
            free = key + "-" + number;
        }
        return free;
    }

    private static String withoutStack(String stack, String name) {
        return name.startsWith(stack + "_") ? name.substring(stack.length() + 1) : name;
    }

    /** Returns the file, in which Compose takes no dollar sign for a variable. */
    public String yaml() {
        return YamlWriter.write(escapeValues(document));
    }

    private static Map<Object, @Nullable Object> escapeValues(Map<?, ?> mapping) {
        Map<Object, @Nullable Object> escaped = new LinkedHashMap<>();
        mapping.forEach((key, value) -> escaped.put(key, escape(value)));
        return escaped;
    }

    private static @Nullable Object escape(@Nullable Object value) {
        return switch (value) {
            case String text -> text.replace("$", "$$");
            case ComposeMapping.Variable variable -> "${" + variable.name() + "}";
            case List<?> list -> list.stream().map(StackComposeFile::escape).toList();
            case Map<?, ?> mapping -> escapeValues(mapping);
            case null, default -> value;
        };
    }
}
