package io.skep.compose.spec;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.common.ByteSizes;
import io.skep.common.Digests;
import io.skep.compose.file.ComposeNode;
import io.skep.compose.file.ProjectFiles;
import io.skep.compose.file.ProjectPaths;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.regex.Pattern;

/** Converts the {@code volumes} and {@code tmpfs} of services. */
final class MountConverter {
    private static final Pattern SYSTEM_PATH = Pattern.compile("/($|(etc|dev|proc|sys|run|var/run|lib|var/log)(/|$))");
    private static final int NAME_LENGTH_MAX = 64;

    /** @param configs the references for the files that became configs */
    record Mounts(List<Map<String, Object>> mounts, List<Map<String, Object>> configs) {}

    private final StackScope scope;
    private final RelativeBinds binds;
    private final DataConverter data;
    private final NavigableSet<String> relativeDirectories = new TreeSet<>();

    MountConverter(StackScope scope, RelativeBinds binds, DataConverter data) {
        this.scope = scope;
        this.binds = binds;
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

    Mounts convert(ComposeNode service) {
        Mounts result = new Mounts(new ArrayList<>(), new ArrayList<>());
        for (ComposeNode mount : service.get("volumes").items()) {
            if (scope.require(mount.get("type")) && scope.require(mount.get("target"))) {
                add(mount, result);
            }
        }
        service.get("tmpfs").items().forEach(tmpfs -> result.mounts().add(tmpfs(tmpfs)));
        return result;
    }

    private void add(ComposeNode mount, Mounts result) {
        String type = mount.get("type").text();
        for (String options : List.of("bind", "volume", "tmpfs")) {
            if (!options.equals(type) && mount.get(options).isSet()) {
                scope.diagnostics().note(mount.get(options), "has no effect on a mount of type " + type);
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
                ComposeNode source = mount.get("source");
                if (!scope.require(source)) {
                    return;
                }
                if (!isRelative(mount) || binds == RelativeBinds.HOST) {
                    bind(mount, spec);
                } else if (scope.project().files().kind(source.text()).isFile()) {
                    result.configs().add(file(mount));
                    return;
                } else {
                    directory(mount, spec);
                }
            }
            default ->
                scope.diagnostics()
                        .error(
                                mount.get("type"),
                                "services cannot have mounts of type " + type + "; use volume, bind or tmpfs");
        }
        result.mounts().add(spec.toMap());
    }

    private static boolean isRelative(ComposeNode mount) {
        String source = mount.get("source").text();
        return mount.get("type").text().equals("bind") && !source.isEmpty() && !ProjectPaths.isAbsolute(source);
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

    private void bind(ComposeNode mount, SpecFields spec) {
        ComposeNode source = mount.get("source");
        ComposeNode given = mount.get("bind");
        String path = isRelative(mount) ? scope.project().files().absolute(source.text()) : source.text();
        if (!given.get("create_host_path").isPresent()
                && !SYSTEM_PATH.matcher(path).lookingAt()) {
            scope.diagnostics()
                    .note(source, "the path must exist on the task's node, unless bind.create_host_path is true");
        }
        SpecFields options = new SpecFields().copy("Propagation", given.get("propagation"));
        if (given.get("create_host_path").flag()) {
            options.put("CreateMountpoint", true);
        }
        switch (given.get("recursive").text()) {
            case "disabled" -> options.put("NonRecursive", true);
            case "writable" -> options.put("ReadOnlyNonRecursive", true);
            case "readonly" -> options.put("ReadOnlyForceRecursive", true);
            default -> {}
        }
        // Docker sets no options for :z, which only the short syntax can give it.
        boolean onlySelinux =
                given.members().size() == 1 && given.get("selinux").isPresent();
        spec.put("Source", path).objectIf(given.isPresent() && !onlySelinux, "BindOptions", options);
    }

    private Map<String, Object> file(ComposeNode mount) {
        ComposeNode source = mount.get("source");
        String name = nameFor(source.text());
        scope.diagnostics()
                .note(
                        source,
                        source.text() + " becomes the config " + name
                                + (mount.get("read_only").flag() ? "" : ", which is read-only"));
        return data.useFile(name, source, mount.get("target").text());
    }

    private void directory(ComposeNode mount, SpecFields spec) {
        ComposeNode source = mount.get("source");
        String path = source.text();
        ProjectFiles.Kind kind = scope.project().files().kind(path);
        if (kind == ProjectFiles.Kind.OTHER) {
            scope.diagnostics()
                    .error(
                            source,
                            path + " is a socket, pipe or device of this computer; name an absolute path on the nodes");
            return;
        }
        if (binds != RelativeBinds.VOLUME) {
            scope.diagnostics()
                    .error(
                            source,
                            "the nodes do not have the relative directory " + path
                                    + "; add --relative-binds volume to use a pinned volume instead, which starts empty,"
                                    + " or name an absolute path on the nodes");
            return;
        }
        String inner = relativeDirectories.higher(path + "/");
        if (inner != null && inner.startsWith(path + "/")) {
            scope.diagnostics()
                    .error(
                            source,
                            path + " contains " + inner + ", which is mounted too, and two volumes"
                                    + " would not share files; use one named volume with volume.subpath");
        }
        String name = nameFor(path);
        scope.diagnostics()
                .note(
                        source,
                        path + " becomes the pinned volume " + name
                                + (kind == ProjectFiles.Kind.DIRECTORY
                                        ? "; the files in the directory are not copied"
                                        : ""));
        Map<String, String> labels =
                Map.of(StackModel.NAMESPACE, scope.project().name(), "io.skep.volume", "pinned");
        spec.put("Type", "volume").put("Source", name).object("VolumeOptions", new SpecFields().put("Labels", labels));
    }

    /** Volumes are found by this name, so it must never change. The hash keeps equal file names apart. */
    private String nameFor(String path) {
        String hash = HexFormat.of().formatHex(Digests.sha256().digest(path.getBytes(UTF_8)), 0, 4);
        String name = scope.project().name() + "_"
                + path.substring(path.lastIndexOf('/') + 1).replaceAll("[^A-Za-z0-9_.-]", "-");
        return name.substring(0, Math.min(name.length(), NAME_LENGTH_MAX - hash.length() - 1)) + "-" + hash;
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
