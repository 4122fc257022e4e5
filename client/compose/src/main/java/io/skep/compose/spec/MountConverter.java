package io.skep.compose.spec;

import static io.skep.compose.spec.RelativeSources.isRelative;

import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.common.text.ByteSizes;
import io.skep.common.text.ShellWords;
import io.skep.common.volume.MountLabels;
import io.skep.compose.file.ComposeNode;
import io.skep.compose.file.ProjectFiles;
import io.skep.compose.file.ProjectPaths;
import io.skep.compose.spec.ShippedMounts.Form;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/** Converts the {@code volumes} and {@code tmpfs} of services. */
final class MountConverter {
    /** @param configs the references for the files that became configs */
    record Mounts(List<Map<String, Object>> mounts, List<Map<String, Object>> configs) {}

    private final StackScope scope;
    private final RelativeBinds binds;
    private final DataConverter data;
    private final ShippedMounts shipped;
    private final InPlaceMounts inPlace;
    private final NavigableSet<String> relativeDirectories = new TreeSet<>();
    private final Map<String, Boolean> creatable = new HashMap<>();

    MountConverter(StackScope scope, BindOptions options, DataConverter data, InPlaceMounts inPlace) {
        this.inPlace = inPlace;
        this.scope = scope;
        this.binds = options.mode();
        this.shipped = new ShippedMounts(scope, options, inPlace);
        this.data = data;
        for (ComposeNode service : scope.project().services().values()) {
            for (ComposeNode mount : service.get("volumes").items()) {
                if (isRelative(mount)
                        && !scope.project()
                                .files()
                                .kind(mount.get("source").text())
                                .isFile()) {
                    relativeDirectories.add(mount.get("source").text() + "/");
                }
            }
        }
    }

    List<Shipment> shipments() {
        return shipped.shipments();
    }

    /** Returns the host paths that may be created if missing. Every mount of the path so far must allow it. */
    Set<String> creatablePaths() {
        return creatable.keySet().stream().filter(creatable::get).collect(Collectors.toSet());
    }

    Mounts convert(String key, ComposeNode service) {
        Mounts result = new Mounts(new ArrayList<>(), new ArrayList<>());
        for (ComposeNode mount : service.get("volumes").items()) {
            if (scope.require(mount.get("type")) && scope.require(mount.get("target"))) {
                add(key, mount, result);
            }
        }
        service.get("tmpfs").items().forEach(tmpfs -> result.mounts().add(tmpfs(tmpfs)));
        return result;
    }

    private void add(String key, ComposeNode mount, Mounts result) {
        String type = mount.get("type").text();
        for (String options : List.of("bind", "volume", "tmpfs")) {
            if (!options.equals(type) && mount.get(options).isSet()) {
                scope.remark(mount.get(options), "has no effect on a mount of type " + type);
            }
        }
        String target = mount.get("target").text();
        if (!ProjectPaths.isAbsolute(target) && !target.startsWith("\\")) {
            scope.diagnostics()
                    .error(mount.get("target"), "invalid value \"" + target + "\": expected an absolute path");
        }
        SpecFields spec = new SpecFields()
                .put("Type", type)
                .copy("Source", mount.get("source"))
                .put("Target", target)
                .copy("ReadOnly", mount.get("read_only"))
                .copy("Consistency", mount.get("consistency"));
        switch (type) {
            case "volume" -> volume(mount, spec);
            case "tmpfs" ->
                spec.objectIf(
                        mount.get("tmpfs").isPresent(),
                        "TmpfsOptions",
                        new SpecFields()
                                .number("SizeBytes", mount.get("tmpfs").get("size"))
                                .number("Mode", mount.get("tmpfs").get("mode")));
            case "npipe" -> scope.require(mount.get("source"));
            case "bind" -> {
                if (scope.require(mount.get("source"))) {
                    addBind(key, mount, spec, result);
                }
                return;
            }
            default ->
                scope.diagnostics()
                        .error(
                                mount.get("type"),
                                "services cannot have mounts of type " + type + "; use volume, bind or tmpfs");
        }
        result.mounts().add(spec.toMap());
    }

    private void addBind(String key, ComposeNode mount, SpecFields spec, Mounts result) {
        ConvertedMount converted = ConvertedMount.of(scope, mount);
        if (converted != null) {
            result.mounts().add(converted.convert(scope, mount, spec));
            return;
        }
        String onNode = inPlace.path(key, mount);
        if (onNode != null) {
            ComposeNode create = mount.get("bind").get("create_host_path");
            result.mounts().add(hostPath(mount.get("bind"), onNode, !create.isPresent() || create.flag(), spec));
            return;
        }
        String path = mount.get("source").text();
        ProjectFiles.Kind kind = scope.project().files().kind(path);
        Form form = form(key, mount, kind);
        if (form != Form.HOST_PATH && kind == ProjectFiles.Kind.OTHER) {
            scope.diagnostics()
                    .error(
                            mount.get("source"),
                            path + " is a socket, pipe or device of this computer; name an absolute path on the nodes");
            return;
        }
        switch (form) {
            case HOST_PATH -> result.mounts().add(bind(mount, spec));
            case CONFIG -> result.configs().add(file(mount));
            case PLAIN_VOLUME -> result.mounts().add(directory(mount, spec));
            case SHIPPED -> result.mounts().addAll(shipped.convert(key, mount));
        }
    }

    private Form form(String key, ComposeNode mount, ProjectFiles.Kind kind) {
        if (!isRelative(mount) || binds == RelativeBinds.HOST) {
            return Form.HOST_PATH;
        }
        if (ships()) {
            return shipped.form(key, mount);
        }
        return kind.isFile() ? Form.CONFIG : Form.PLAIN_VOLUME;
    }

    private boolean ships() {
        return binds == RelativeBinds.SHIP;
    }

    private static String shipHint(String path) {
        return "; to use the project's files instead of those there, deploy once with --overwrite "
                + ShellWords.quote(path);
    }

    private void volume(ComposeNode mount, SpecFields spec) {
        ComposeNode given = mount.get("volume");
        SpecFields options =
                new SpecFields().copy("NoCopy", given.get("nocopy")).copy("Subpath", given.get("subpath"));
        ComposeNode source = mount.get("source");
        if (!source.isSet()) {
            spec.objectUnlessEmpty(
                    "VolumeOptions", options.put("Labels", given.get("labels").pairs()));
            return;
        }
        ComposeNode volume = scope.declared("volumes", source.text(), source);
        Map<String, String> labels = given.get("labels").pairs();
        if (!scope.isExternal(volume)) {
            scope.labels(volume.get("labels")).forEach(labels::putIfAbsent);
            options.objectIf(
                    volume.get("driver").isSet() || volume.get("driver_opts").isPresent(),
                    "DriverConfig",
                    new SpecFields()
                            .copy("Name", volume.get("driver"))
                            .put("Options", volume.get("driver_opts").pairs()));
        }
        spec.put("Source", scope.name("volumes", source.text())).object("VolumeOptions", options.put("Labels", labels));
    }

    private Map<String, Object> bind(ComposeNode mount, SpecFields spec) {
        ComposeNode source = mount.get("source");
        ComposeNode given = mount.get("bind");
        ProjectFiles files = scope.project().files();
        String path = isRelative(mount) ? files.absolute(source.text()) : source.text();
        ProjectFiles.Kind kind = isRelative(mount) ? files.kind(source.text()) : ProjectFiles.Kind.MISSING;
        if (ships() && (kind.isFile() || kind == ProjectFiles.Kind.DIRECTORY)) {
            scope.diagnostics()
                    .note(
                            source,
                            source.text() + " stays a path on the nodes, as it is deployed" + shipHint(source.text()));
        } else if (ships() && AbsoluteSources.isCandidate(mount)) {
            String relative = files.inProject(path);
            if (relative != null && files.hasLocalFiles(path)) {
                scope.diagnostics()
                        .note(source, path + " stays a path on the nodes, as it was deployed" + shipHint(relative));
            }
        }
        ComposeNode create = given.get("create_host_path");
        // Creating an empty directory for a relative source would hide that the project's files are missing.
        boolean mustExist = create.isPresent() ? !create.flag() : isRelative(mount);
        creatable.merge(MountLabels.normalized(path), !mustExist, Boolean::logicalAnd);
        return hostPath(given, path, create.flag(), spec);
    }

    private static Map<String, Object> hostPath(ComposeNode given, String path, boolean create, SpecFields spec) {
        SpecFields options = new SpecFields().copy("Propagation", given.get("propagation"));
        if (create) {
            options.put("CreateMountpoint", true);
        }
        switch (given.get("recursive").text()) {
            case "disabled" -> options.put("NonRecursive", true);
            case "writable" -> options.put("ReadOnlyNonRecursive", true);
            case "readonly" -> options.put("ReadOnlyForceRecursive", true);
            default -> {}
        }
        // Docker sets no BindOptions for :z, which it accepts only in the short syntax.
        boolean onlySelinux =
                given.members().size() == 1 && given.get("selinux").isPresent();
        return spec.put("Source", path)
                .objectIf(create || (given.isPresent() && !onlySelinux), "BindOptions", options)
                .toMap();
    }

    private Map<String, Object> file(ComposeNode mount) {
        ComposeNode source = mount.get("source");
        String name = RelativeSources.objectName(scope.project().name(), source.text());
        boolean readOnly = mount.get("read_only").flag();
        if (!readOnly && ships()) {
            scope.diagnostics()
                    .note(
                            source,
                            source.text() + " stays the read-only config " + name
                                    + ", as it is deployed; add :ro, or to make it writable, deploy once with --overwrite "
                                    + ShellWords.quote(source.text()));
        } else {
            scope.noteNewObject(
                    source,
                    name,
                    source.text() + " becomes the config " + name + (readOnly ? "" : ", which is read-only"));
        }
        return data.useFile(name, source, mount.get("target").text(), binds == RelativeBinds.SHIP);
    }

    private Map<String, Object> directory(ComposeNode mount, SpecFields spec) {
        ComposeNode source = mount.get("source");
        String path = source.text();
        String name = RelativeSources.objectName(scope.project().name(), path);
        boolean hasFiles = scope.project().files().kind(path) == ProjectFiles.Kind.DIRECTORY;
        String inner = relativeDirectories.higher(path + "/");
        if (ships()) {
            if (hasFiles) {
                scope.diagnostics()
                        .note(
                                source,
                                path + " stays the pinned volume " + name + ", as it is deployed" + shipHint(path));
            }
        } else if (binds == RelativeBinds.CONFIG) {
            scope.diagnostics()
                    .error(
                            source,
                            "the nodes do not have the relative directory " + path
                                    + "; use skep stack deploy without --relative-binds to ship it, add --relative-binds"
                                    + " volume for a pinned volume that starts empty, or name an absolute path on the nodes");
        } else if (inner != null && inner.startsWith(path + "/")) {
            scope.diagnostics()
                    .error(
                            source,
                            path + " contains " + inner + ", which is mounted too, and two volumes"
                                    + " would not share files; use one named volume with volume.subpath");
        } else {
            scope.noteNewObject(
                    source,
                    name,
                    path + " becomes the pinned volume " + name
                            + (hasFiles ? "; the files in the directory are not copied" : ""));
        }
        Map<String, String> labels =
                Map.of(StackLabels.NAMESPACE, scope.project().name(), SkepLabel.VOLUME.key(), "pinned");
        return spec.put("Type", "volume")
                .put("Source", name)
                .object("VolumeOptions", new SpecFields().put("Labels", labels))
                .toMap();
    }

    private Map<String, Object> tmpfs(ComposeNode tmpfs) {
        String[] parts = tmpfs.text().split(":", 2);
        SpecFields spec = new SpecFields().put("Type", "tmpfs").put("Target", parts[0]);
        SpecFields options = new SpecFields();
        List<List<String>> others = new ArrayList<>();
        for (String option : parts.length > 1 ? parts[1].split(",", -1) : new String[0]) {
            if (option.matches("size=[0-9]{1,6}[kKmMgG]|size=[0-9]{1,15}")) {
                options.put("SizeBytes", ByteSizes.parse(option.substring("size=".length())));
            } else if (option.matches("mode=0?[0-7]{1,4}")) {
                options.put("Mode", Long.parseLong(option.substring("mode=".length()), 8));
            } else if (option.equals("ro")) {
                spec.put("ReadOnly", true);
            } else if (!option.isEmpty() && !option.equals("rw")) {
                others.add(List.of(option.split("=", 2)));
            }
        }
        return spec.objectUnlessEmpty("TmpfsOptions", options.put("Options", others))
                .toMap();
    }
}
