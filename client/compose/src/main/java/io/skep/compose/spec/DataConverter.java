package io.skep.compose.spec;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.compose.file.ComposeNode;
import io.skep.compose.file.ProjectFiles;
import io.skep.compose.ship.StandInFiles;
import io.skep.compose.sops.SopsDecryptor;
import io.skep.compose.spec.StackModel.Data;
import io.skep.compose.spec.StackModel.DataKind;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;

/** Converts the references of services to secrets and configs, and collects those objects with their content. */
final class DataConverter {
    private static final int SECRET_BYTES_MAX = 511_999;
    static final int CONFIG_BYTES_MAX = 1_023_999;
    private static final int TOTAL_BYTES_MAX = 64 << 20;
    private static final long READABLE = 0444;
    private static final long EXECUTABLE = 0555;

    /** A cluster stores no empty secret, but each node expands this template to nothing. */
    private static final String EMPTY_TEMPLATE = "{{\"\"}}";

    private final StackScope scope;
    private final Map<String, Data> objects = new TreeMap<>();
    private long totalBytes;

    DataConverter(StackScope scope) {
        this.scope = scope;
    }

    /** Returns all secrets and configs. As in Docker, this includes unused ones, but not build secrets. */
    List<Data> objects() {
        Set<String> ofBuilds = new HashSet<>();
        for (ComposeNode service : scope.project().services().values()) {
            service.get("build")
                    .get("secrets")
                    .items()
                    .forEach(each -> ofBuilds.add(each.get("source").text()));
        }
        for (DataKind kind : DataKind.values()) {
            scope.project().root().get(kind.plural()).members().forEach((key, object) -> {
                if (objects.containsKey(kind + " " + scope.name(kind.plural(), key))
                        || object.get("external").flag()
                        || (kind == DataKind.SECRET && ofBuilds.contains(key))) {
                    return;
                }
                if (object.get("file").isSet()
                        && scope.project()
                                .files()
                                .kind(object.get("file").text())
                                .isFile()) {
                    add(kind, key, object);
                } else {
                    scope.remark(object, "no service uses it, so it is not created");
                }
            });
        }
        return List.copyOf(objects.values());
    }

    /** @param extra references that do not come from the service's list */
    List<Map<String, Object>> references(DataKind kind, ComposeNode service, List<Map<String, Object>> extra) {
        List<Map<String, Object>> references = new ArrayList<>();
        for (ComposeNode reference : service.get(kind.plural()).items()) {
            if (scope.require(reference.get("source"))) {
                ComposeNode mode = reference.get("mode");
                references.add(reference(
                        kind,
                        use(kind, reference.get("source")),
                        (reference.get("target").isSet() ? reference.get("target") : reference.get("source")).text(),
                        reference.get("uid").text(),
                        reference.get("gid").text(),
                        mode.isPresent() ? mode.number() : READABLE));
            }
        }
        references.addAll(extra);
        references.sort(Comparator.comparing(reference -> String.valueOf(reference.get(kind.field("Name")))));
        return references;
    }

    /** Adds the object that a value names, and returns its name in the cluster. */
    String use(DataKind kind, ComposeNode reference) {
        ComposeNode object = scope.declared(kind.plural(), reference.text(), reference);
        if (object.isPresent()) {
            add(kind, reference.text(), object);
        }
        return scope.name(kind.plural(), reference.text());
    }

    /**
     * Adds a config for a bind-mounted file, and returns the reference to it.
     *
     * @param keepMode whether to preserve the file's mode; a config already deployed with the read-only mode keeps that
     */
    Map<String, Object> useFile(String name, ComposeNode source, String target, boolean keepMode) {
        if (!objects.containsKey(DataKind.CONFIG + " " + name)) {
            put(DataKind.CONFIG, name, source, read(DataKind.CONFIG, source, CONFIG_BYTES_MAX), "");
        }
        ProjectFiles files = scope.project().files();
        long readOnly = files.kind(source.text()) == ProjectFiles.Kind.EXECUTABLE ? EXECUTABLE : READABLE;
        long own = files.mode(source.text());
        // A config is owned by root, so it must be world-readable for the task's user.
        boolean exact = keepMode
                && (own & 0004) != 0
                && scope.deployed()
                        .configs()
                        .noneMatch(config ->
                                config.text("ConfigName").equals(name) && config.number("File", "Mode") == readOnly);
        return reference(DataKind.CONFIG, name, target, "", "", exact ? own : readOnly);
    }

    private static Map<String, Object> reference(
            DataKind kind, String name, String target, String uid, String gid, long mode) {
        SpecFields file = new SpecFields()
                .put("Name", target)
                .put("UID", uid.isEmpty() ? "0" : uid)
                .put("GID", gid.isEmpty() ? "0" : gid)
                .put("Mode", mode);
        return new SpecFields()
                .object("File", file)
                .put(kind.field("Name"), name)
                .toMap();
    }

    private void add(DataKind kind, String key, ComposeNode object) {
        String name = scope.name(kind.plural(), key);
        Data known = objects.get(kind + " " + name);
        if (known != null) {
            if (!known.origin().path().equals(object.path())
                    && !(known.external() && object.get("external").flag())) {
                scope.diagnostics().error(object, known.origin().path() + " also has the name " + name);
            }
        } else if (scope.isExternal(object)) {
            objects.put(kind + " " + name, new Data(kind, name, object, true, Map.of()));
        } else if (kind == DataKind.SECRET && isEmptyFile(object)) {
            scope.remark(object.get("file"), "the file is empty, and so is the secret");
            put(kind, name, object, EMPTY_TEMPLATE.getBytes(UTF_8), "golang");
        } else {
            put(
                    kind,
                    name,
                    object,
                    content(kind, object),
                    object.get("template_driver").text());
        }
    }

    private boolean isEmptyFile(ComposeNode object) {
        String path = object.get("file").text();
        ProjectFiles files = scope.project().files();
        try {
            return !path.isEmpty()
                    && !object.get("environment").isPresent()
                    && files.kind(path).isFile()
                    && files.size(path) == 0
                    && files.read(path).length == 0;
        } catch (IOException _) {
            // Reading the content reports it.
            return false;
        }
    }

    private void put(DataKind kind, String name, ComposeNode origin, byte[] content, String templateDriver) {
        SpecFields spec = new SpecFields()
                .put("Name", name)
                .put("Labels", scope.labels(origin.get("labels")))
                .put("Data", Base64.getEncoder().encodeToString(content))
                .objectUnlessEmpty("Templating", new SpecFields().put("Name", templateDriver));
        objects.put(kind + " " + name, new Data(kind, name, origin, false, spec.toMap()));
    }

    private byte[] content(DataKind kind, ComposeNode object) {
        int bytesMax = kind == DataKind.SECRET ? SECRET_BYTES_MAX : CONFIG_BYTES_MAX;
        ComposeNode variable = object.get("environment");
        if (Stream.of("file", "environment", "content")
                        .filter(key -> object.get(key).isPresent())
                        .count()
                != 1) {
            if (!object.get("driver").isSet()) {
                scope.diagnostics()
                        .error(
                                object,
                                "expected exactly one of file, environment"
                                        + (kind == DataKind.CONFIG ? ", content" : "") + " and external");
            }
            return new byte[0];
        }
        if (object.get("file").isPresent()) {
            return read(kind, object.get("file"), bytesMax);
        }
        ComposeNode origin = variable.or(object.get("content"));
        byte[] content = (variable.isPresent()
                        ? Objects.requireNonNullElse(scope.project().variable(variable), "")
                        : origin.text())
                .getBytes(UTF_8);
        if (content.length == 0 && variable.isPresent()) {
            scope.diagnostics().error(origin, "the variable " + variable.text() + " is not set, or empty");
        } else if (content.length == 0 || content.length > bytesMax) {
            scope.diagnostics().error(origin, "expected 1 to " + bytesMax + " bytes, not " + content.length);
        }
        return counted(origin, content);
    }

    private byte[] read(DataKind kind, ComposeNode file, int bytesMax) {
        if (totalBytes > TOTAL_BYTES_MAX) {
            return new byte[0];
        }
        byte[] content = scope.read(file, file.text(), bytesMax, kind == DataKind.SECRET);
        if (StandInFiles.isLfsPointer(content)) {
            scope.diagnostics().note(file, StandInFiles.pointerNote(file.text()));
        } else if (SopsDecryptor.isEncrypted(content)) {
            scope.diagnostics().note(file, StandInFiles.encryptedNote(file.text()));
        }
        return counted(file, content);
    }

    private byte[] counted(ComposeNode origin, byte[] content) {
        totalBytes += content.length;
        if (totalBytes > TOTAL_BYTES_MAX) {
            scope.diagnostics().error(origin, "the stack's secrets and configs exceed the limit of 64 MiB");
            return new byte[0];
        }
        return content;
    }
}
