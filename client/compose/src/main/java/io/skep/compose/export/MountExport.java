package io.skep.compose.export;

import io.skep.common.json.JsonView;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Writes the mounts of services, and collects their volumes. */
final class MountExport {
    private final String stack;
    private final Map<String, String> keys = new HashMap<>();
    private final Map<String, Object> declared = new TreeMap<>();

    MountExport(String stack) {
        this.stack = stack;
    }

    Map<String, Object> declared() {
        return declared;
    }

    void add(ExportedService service, List<JsonView> mounts, ComposeMapping out) {
        List<Object> volumes = new ArrayList<>();
        List<String> tmpfs = new ArrayList<>();
        for (JsonView mount : mounts) {
            if (mount.text("Type").equals("tmpfs")) {
                tmpfs.add(tmpfs(mount));
            } else {
                volumes.add(mount(service, mount).toMap());
            }
        }
        out.put("volumes", volumes).put("tmpfs", tmpfs);
    }

    private ComposeMapping mount(ExportedService service, JsonView mount) {
        String type = mount.text("Type").isEmpty() ? "bind" : mount.text("Type");
        String source = service.expand(mount.text("Source"));
        JsonView volume = mount.at("VolumeOptions");
        JsonView bind = mount.at("BindOptions");
        boolean named = type.equals("volume") && !source.isEmpty();
        return new ComposeMapping()
                .put("type", type)
                .put("source", named ? keys.computeIfAbsent(source, _ -> declare(source, volume)) : source)
                .put("target", service.expand(mount.text("Target")))
                .put("read_only", mount.flag("ReadOnly"))
                .put(
                        "volume",
                        new ComposeMapping()
                                .put("nocopy", volume.flag("NoCopy"))
                                .put("subpath", volume.text("Subpath")))
                .put(
                        "bind",
                        new ComposeMapping()
                                .put("propagation", bind.text("Propagation"))
                                .put("create_host_path", bind.flag("CreateMountpoint"))
                                .put("recursive", bind.flag("NonRecursive") ? "disabled" : "")
                                .put("recursive", bind.flag("ReadOnlyNonRecursive") ? "writable" : "")
                                .put("recursive", bind.flag("ReadOnlyForceRecursive") ? "readonly" : ""));
    }

    /** A volume with its data on the host is external, so that Compose never starts on an empty one in its place. */
    private String declare(String name, JsonView options) {
        JsonView driver = options.at("DriverConfig");
        ComposeMapping out = new ComposeMapping().put("name", name);
        if (driver.text("Name").matches("|local") && driver.texts("Options").isEmpty()) {
            out.put("external", true);
        } else {
            out.put("driver", driver.text("Name")).put("driver_opts", driver.texts("Options"));
        }
        String key = StackComposeFile.freeKey(stack, name, declared);
        declared.put(key, out.toMap());
        return key;
    }

    private static String tmpfs(JsonView mount) {
        JsonView given = mount.at("TmpfsOptions");
        List<String> options = new ArrayList<>();
        if (mount.flag("ReadOnly")) {
            options.add("ro");
        }
        if (given.number("SizeBytes") > 0) {
            options.add("size=" + given.number("SizeBytes"));
        }
        if (given.number("Mode") > 0) {
            options.add("mode=" + Long.toOctalString(given.number("Mode")));
        }
        given.list("Options").forEach(option -> options.add(String.join("=", option.strings())));
        return mount.text("Target") + (options.isEmpty() ? "" : ":" + String.join(",", options));
    }
}
