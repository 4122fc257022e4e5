package io.skep.compose.file;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.compose.spec.RelativeBinds;
import io.skep.compose.spec.StackConverter;
import io.skep.compose.spec.StackModel;
import io.skep.yaml.YamlWriter;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Adds each known key to a small project, and checks that it changes the specs or the diagnostics. */
class NothingIsDroppedTest {
    /** The sibling keys that a key requires, by its own path or its parent's. */
    private static final Map<String, Map<String, Object>> SIBLINGS = Map.ofEntries(
            Map.entry("services.*", Map.of("image", "a")),
            Map.entry("services.*.ports", Map.of("target", 80)),
            Map.entry("services.*.devices", Map.of("source", "/dev/a")),
            Map.entry("services.*.secrets", Map.of("source", "one")),
            Map.entry("services.*.configs", Map.of("source", "one")),
            Map.entry("services.*.build.secrets", Map.of("source", "one")),
            Map.entry("services.*.env_file", Map.of("path", "file")),
            Map.entry("services.*.env_file.required", Map.of("path", "absent")),
            Map.entry("services.*.ulimits.*", Map.of("soft", 1, "hard", 1)),
            Map.entry("services.*.volumes", Map.of("type", "bind", "source", "/a", "target", "/a")),
            Map.entry("services.*.volumes.volume", Map.of("type", "volume", "source", "one")),
            Map.entry("services.*.volumes.tmpfs", Map.of("type", "tmpfs")),
            Map.entry("services.*.gpus.driver", Map.of("device_ids", List.of("0"))),
            Map.entry("services.*.deploy.resources.reservations.devices", Map.of("driver", "nvidia")),
            Map.entry("services.*.deploy.resources.reservations.devices.capabilities", Map.of("driver", "other")),
            Map.entry("jobs.*", Map.of("image", "a")),
            Map.entry("jobs.*.triggers.schedule", Map.of("cron", "@daily")),
            Map.entry("secrets.*", Map.of("file", "file")),
            Map.entry("configs.*", Map.of("file", "file")));

    private static final Map<String, Object> VALUES = Map.of(
            "services.*.attach",
            false,
            "services.*.depends_on.*.required",
            false,
            "services.*.env_file.required",
            false,
            "networks.*.enable_ipv4",
            false,
            "services.*.volumes.type",
            "tmpfs",
            "services.*.ports.host_ip",
            "127.0.0.1",
            "services.*.gpus.driver",
            "amd",
            "services.*.deploy.resources.reservations.devices.capabilities",
            List.of("gpu"));

    @Test
    void everyKeyHasAnEffectOrAFinding() {
        List<String> silent = new ArrayList<>();
        collectSilent(ComposeKey.ROOT, silent);
        // The test gives the stack a name. ComposeComparisonTest covers include and extends.
        assertThat(silent)
                .filteredOn(path -> !path.matches("include\\..*|.*\\.extends\\..*"))
                .containsExactly("version", "name", "services.*.gpus.capabilities");
    }

    private static void collectSilent(ComposeKey key, List<String> silent) {
        key.children.values().forEach(child -> collectSilent(child, silent));
        if (key.children.isEmpty() && outcome(key, true).equals(outcome(key, false))) {
            silent.add(key.path);
        }
    }

    private static String outcome(ComposeKey key, boolean present) {
        Map<String, Object> user = Map.of(
                "image",
                "a",
                "networks",
                List.of("one"),
                "volumes",
                List.of("one:/a"),
                "secrets",
                List.of("one"),
                "configs",
                List.of("one"));
        Map<String, Object> document = new LinkedHashMap<>(Map.of(
                "networks", Map.of("one", Map.of()),
                "volumes", Map.of("one", Map.of()),
                "secrets", Map.of("one", Map.of("file", "file")),
                "configs", Map.of("one", Map.of("file", "file"))));
        document.putAll(object(ComposeKey.ROOT, key, present));
        Map<Object, Object> services = new LinkedHashMap<>(Map.of("one", user));
        if (document.get("services") instanceof Map<?, ?> tested) {
            services.putAll(tested);
        }
        document.put("services", services);
        Diagnostics diagnostics = new Diagnostics();
        List<Object> outcome = new ArrayList<>();
        try {
            ComposeProject project =
                    TestProjects.load(YamlWriter.write(document), diagnostics, "file", "A='1'", "7", "B=2");
            StackModel stack = StackConverter.convert(project, RelativeBinds.CONFIG, diagnostics);
            stack.services()
                    .forEach(service ->
                            outcome.add(service.spec() + " " + service.build() + " " + service.isAttached()));
            stack.networks().forEach(network -> outcome.add(network.spec()));
            stack.data().forEach(data -> outcome.add(data.spec()));
        } catch (ComposeException e) {
            outcome.add("rejected");
        }
        diagnostics.all().forEach(found -> outcome.add(found.key() + found.message()));
        return outcome.toString();
    }

    /** Builds the object for an ancestor of the tested key. */
    private static Map<String, Object> object(ComposeKey parent, ComposeKey tested, boolean present) {
        Map<String, Object> object = new LinkedHashMap<>(SIBLINGS.getOrDefault(parent.path, Map.of()));
        object.keySet().retainAll(parent.accepted.keySet());
        parent.children.forEach((name, child) -> {
            if (!(tested.path + ".").startsWith(child.path + ".")) {
                return;
            }
            if (child.type != ComposeKey.Type.LIST && !name.equals("*")) {
                object.putAll(SIBLINGS.getOrDefault(child.path, Map.of()));
            }
            if (!child.equals(tested)) {
                Map<String, Object> inner = object(child, tested, present);
                String given = child.path.matches("(services|jobs)\\.\\*") ? "tested" : name.replace("*", "one");
                object.put(given, child.type == ComposeKey.Type.LIST ? List.of(inner) : inner);
            } else if (present) {
                object.put(name, VALUES.getOrDefault(tested.path, example(tested)));
            }
        });
        return object;
    }

    private static Object example(ComposeKey key) {
        return switch (key.type) {
            case BOOL -> true;
            case CHOICE -> key.choices.getLast();
            case DURATION -> "7s";
            case PAIRS, VARIABLES, HOSTS -> List.of("a=7");
            default -> "7";
        };
    }
}
