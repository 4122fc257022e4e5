package io.skep.compose.adopt;

import io.skep.common.json.JsonView;
import io.skep.compose.file.ComposeNode;
import io.skep.compose.file.ComposeProject;
import io.skep.http.DockerSnapshot;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The networks, volumes, secrets, configs and files that the adopted services of a project use. */
final class ProjectObjects {
    private final DockerSnapshot docker;
    private final ComposeProject declared;
    private final HostProjectFiles host;
    private final Map<String, Map<String, Object>> sections = new TreeMap<>();
    private final Map<String, String> files = new TreeMap<>();
    private final Map<String, String> variables = new TreeMap<>();

    ProjectObjects(DockerSnapshot docker, ComposeProject declared, HostProjectFiles host) {
        this.docker = docker;
        this.declared = declared;
        this.host = host;
    }

    /** Declares a network, and returns its key. Docker's exist before any stack; a pruned one is created again. */
    String network(String name) {
        String key = key("networks", name);
        Map<String, @Nullable Object> network =
                ComposeDocuments.fields(declared.root().get("networks").get(key));
        network.put("name", name);
        network.remove("external");
        JsonView actual = docker.network(name);
        if (actual.has()) {
            network.keySet().retainAll(List.of("name", "internal"));
            network.put(
                    "external",
                    !actual.text("Labels", DockerSnapshot.PROJECT_LABEL).equals(declared.name()));
        }
        declare("networks", key, network);
        return key;
    }

    /** Declares a volume, and returns its key. */
    String volume(String name) {
        String key = key("volumes", name);
        ComposeNode given = declared.root().get("volumes").get(key);
        JsonView actual = docker.volume(name);
        Map<String, @Nullable Object> volume = ComposeDocuments.fields(given);
        volume.put("name", name);
        if (given.isPresent()
                ? given.get("external").flag()
                : !actual.text("Labels", DockerSnapshot.PROJECT_LABEL).equals(declared.name())) {
            volume.put("external", true);
        } else if (!hasDeclaredOptions(key, name)) {
            volume.put("driver", actual.text("Driver"));
            volume.put("driver_opts", actual.texts("Options"));
        }
        declare("volumes", key, volume);
        return key;
    }

    /** Compose keeps an existing volume as it is, whatever the files say by now. */
    private boolean hasDeclaredOptions(String key, String name) {
        ComposeNode given = declared.root().get("volumes").get(key);
        JsonView actual = docker.volume(name);
        return given.get("driver_opts").pairs().equals(actual.texts("Options"))
                && (given.get("driver").isSet() ? given.get("driver").text() : "local").equals(actual.text("Driver"));
    }

    boolean declaresVolume(String name) {
        return declared.root().get("volumes").get(key("volumes", name)).isPresent();
    }

    /** Returns the key that the files have for an object, or else one that they do not use. */
    private String key(String section, String name) {
        Set<String> keys =
                new LinkedHashSet<>(declared.root().get(section).members().keySet());
        keys.add("default");
        for (String key : keys) {
            ComposeNode object = declared.root().get(section).get(key);
            String implied = object.get("external").flag() ? key : declared.name() + "_" + key;
            if (name.equals(object.get("name").isSet() ? object.get("name").text() : implied)) {
                return key;
            }
        }
        return keys.contains(name) ? name + ".adopted" : name;
    }

    void declare(String section, String key, Object object) {
        sections.computeIfAbsent(section, _ -> new TreeMap<>()).put(key, object);
    }

    HostProjectFiles host() {
        return host;
    }

    void keepFile(String path, byte[] content) {
        files.put(host.absolute(path), Base64.getEncoder().encodeToString(content));
    }

    void keepVariable(String name, String value) {
        variables.put(name, value);
    }

    Map<String, String> files() {
        return files;
    }

    Map<String, String> variables() {
        return variables;
    }

    String document(Map<String, Object> services) {
        Map<String, Object> document = new LinkedHashMap<>(sections);
        document.put("services", services);
        return ComposeDocuments.toYaml(document);
    }
}
