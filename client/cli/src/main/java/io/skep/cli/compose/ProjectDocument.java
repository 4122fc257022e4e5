package io.skep.cli.compose;

import io.skep.common.json.JsonView;
import io.skep.compose.file.ComposeProject;
import io.skep.compose.file.ProjectPaths;
import io.skep.compose.spec.ProjectOutline;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Some services of a project with the objects that they use, as one Compose file that works from any directory. */
final class ProjectDocument {
    private static final List<String> OBJECTS = List.of("networks", "volumes", "secrets", "configs");

    private final ComposeProject project;
    private final ProjectOutline outline;
    private final boolean absolutePaths;

    ProjectDocument(ComposeProject project, ProjectOutline outline, boolean absolutePaths) {
        this.project = project;
        this.outline = outline;
        this.absolutePaths = absolutePaths;
    }

    Map<String, @Nullable Object> of(List<String> keys) {
        JsonView all = new JsonView(project.document());
        Map<String, @Nullable Object> document = new LinkedHashMap<>();
        document.put("name", project.name());
        for (String section : List.of("services", "jobs")) {
            Map<String, Object> services = new TreeMap<>();
            keys.stream()
                    .filter(key -> all.has(section, key))
                    .forEach(key -> services.put(key, service(all.at(section, key))));
            if (!services.isEmpty() || section.equals("services")) {
                document.put(section, services);
            }
        }
        for (String section : OBJECTS) {
            Map<String, Object> objects = new TreeMap<>();
            for (String service : keys) {
                for (String key :
                        outline.used(section, project.root().get("services").get(service))) {
                    Map<String, @Nullable Object> object = withPath(all.at(section, key), "file");
                    object.putIfAbsent("name", outline.name(section, key));
                    objects.put(key, object);
                }
            }
            if (!objects.isEmpty()) {
                document.put(section, objects);
            }
        }
        return document;
    }

    private Map<String, @Nullable Object> service(JsonView given) {
        Map<String, @Nullable Object> service = given.fields();
        if (given.has("build")) {
            Map<String, @Nullable Object> build = withPath(given.at("build"), "context");
            Map<String, String> contexts = new TreeMap<>(given.texts("build", "additional_contexts"));
            contexts.replaceAll((_, context) -> context.startsWith("service:") ? context : path(context));
            build.replace("additional_contexts", contexts);
            service.put("build", build);
        }
        service.replace(
                "volumes",
                given.list("volumes").stream()
                        .map(mount -> mount.text("type").equals("bind") ? withPath(mount, "source") : mount.fields())
                        .toList());
        return service;
    }

    private Map<String, @Nullable Object> withPath(JsonView object, String key) {
        Map<String, @Nullable Object> fields = object.fields();
        if (object.has(key)) {
            fields.put(key, path(object.text(key)));
        }
        return fields;
    }

    private String path(String escaped) {
        return !absolutePaths || ProjectPaths.isRemote(escaped) || ProjectPaths.isAbsolute(escaped)
                ? escaped
                : project.files().absolute(escaped.replace("$$", "$")).replace("$", "$$");
    }
}
