package io.skep.provision.leave;

import io.skep.apitypes.volume.VolumeDetails;
import io.skep.common.files.ShippedFiles;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.common.template.TemplateContext;
import io.skep.common.volume.MountLabels;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Decides what the mounts, secrets and configs of a stack's services become under Docker Compose. */
final class ReturnedMounts {
    private final ClusterContents cluster;
    private final String nodeId;
    private final String sharedRoot;
    private final Set<String> taken;

    /** The new entries of the project's directory, by what they stand for. */
    private final Map<String, String> entries = new LinkedHashMap<>();

    private final Map<String, String> exports = new TreeMap<>();

    /**
     * The mounts of one service.
     *
     * @param mounts as in a service spec; the source of a new entry starts with {@code ./}
     * @param trees the read-only mounts that give a container on the host the service's shipped files
     * @param copies the paths in the project's directory for the mounts of that container, by target
     * @param anonymous the targets of the volumes that the cluster has named
     */
    record OfService(
            List<JsonView> mounts,
            List<Map<String, Object>> trees,
            Map<String, String> copies,
            List<String> anonymous) {
        /** Returns the volumes and writable host paths by target. */
        Map<String, String> data() {
            Map<String, String> data = new TreeMap<>();
            mounts.stream()
                    .filter(mount -> mount.text("Type").equals("volume")
                            ? !mount.text("Source").isEmpty()
                            : mount.text("Source").startsWith("/") && !mount.flag("ReadOnly"))
                    .forEach(mount -> data.put(target(mount), mount.text("Source")));
            return data;
        }
    }

    /** @param taken the entries of the project's directory, to which the new ones are added */
    ReturnedMounts(ClusterContents cluster, String nodeId, String sharedRoot, Set<String> taken) {
        this.cluster = cluster;
        this.nodeId = nodeId;
        this.sharedRoot = sharedRoot;
        this.taken = taken;
    }

    List<String> entries() {
        return List.copyOf(entries.values());
    }

    /** Returns the directories that the volumes of writable project paths become, by volume. */
    Map<String, String> exports() {
        return exports;
    }

    /** Reserves a name that the directory does not have. */
    static String freeName(Set<String> taken, String stem, String extension) {
        String name = stem + extension;
        for (int number = 2; !taken.add(name); number++) {
            name = stem + "-" + number + extension;
        }
        return name;
    }

    static String target(JsonView mount) {
        return MountLabels.normalized(mount.text("Target"));
    }

    /** Returns the volumes that the cluster knows at each target of a service, that of the first replica first. */
    Map<String, List<String>> known(JsonView service) {
        Map<String, List<String>> known = new TreeMap<>();
        for (VolumeDetails volume : cluster.volumes()) {
            if (volume.hostPath().isEmpty()) {
                ClusterContents.targets(volume, service)
                        .forEach(target -> known.computeIfAbsent(target, _ -> new ArrayList<>())
                                .add(volume.name()));
            }
        }
        return known;
    }

    OfService of(String key, JsonView service) {
        OfService result = new OfService(new ArrayList<>(), new ArrayList<>(), new TreeMap<>(), new ArrayList<>());
        JsonView container = ClusterContents.container(service);
        Map<String, List<String>> known = known(service);
        List<JsonView> mounts = new ArrayList<>(container.list("Mounts"));
        for (String target : known.keySet()) {
            if (mounts.stream().noneMatch(mount -> target(mount).equals(target))) {
                mounts.add(new JsonView(Map.of("Type", "volume", "Target", target)));
            }
        }
        for (JsonView mount : mounts) {
            result.mounts()
                    .add(
                            mount.text("Type").equals("volume")
                                    ? volume(service, mount, known.getOrDefault(target(mount), List.of()), result)
                                    : mount);
        }
        container.list("Secrets").forEach(secret -> file(key, secret, "secrets", "/run/secrets/", result));
        container.list("Configs").stream()
                .filter(config -> config.has("File"))
                .forEach(config -> file(key, config, "configs", "/", result));
        return result;
    }

    private JsonView volume(JsonView service, JsonView mount, List<String> known, OfService result) {
        String name = known.isEmpty() ? expand(service, mount.text("Source")) : known.getFirst();
        VolumeDetails volume = cluster.volumes().stream()
                .filter(each -> each.name().equals(name))
                .findFirst()
                .orElse(null);
        Map<String, String> labels = mount.texts("VolumeOptions", "Labels");
        if (volume != null && volume.kind() == VolumeDetails.Kind.SHARED) {
            return bind(sharedRoot + "/" + name + "/_data", mount);
        }
        if (labels.containsKey(SkepLabel.FILES.key())) {
            String tree = ShippedFiles.trees(labels).getFirst();
            String path = ShippedFiles.projectPath(name, labels);
            String entry = entry(name.isEmpty() ? tree + target(mount) : name, path.isEmpty() ? target(mount) : path);
            if (volume != null
                    && !"ephemeral".equals(labels.get(SkepLabel.VOLUME.key()))
                    && (!volume.ownerId().isEmpty() || ClusterContents.hasUnpinnedCopy(volume))) {
                exports.put(name, entry);
            } else {
                addTree(service, tree, entry, result);
            }
            return bind("./" + entry, mount);
        }
        if (mount.text("Source").isEmpty() && !name.isEmpty()) {
            result.anonymous().add(target(mount));
        }
        Map<String, @Nullable Object> named = mount.fields();
        named.put("Source", name);
        return new JsonView(named);
    }

    /** The volume has a new name, because one of the service's would tie the container to the node of a replica. */
    private static void addTree(JsonView service, String tree, String entry, OfService result) {
        String target = "/.skep-leave-" + result.trees().size();
        Map<String, String> labels = Map.of(
                StackLabels.NAMESPACE,
                ClusterContents.stack(service),
                SkepLabel.FILES.key(),
                tree,
                SkepLabel.VOLUME.key(),
                "ephemeral");
        result.trees()
                .add(Map.of(
                        "Type",
                        "volume",
                        "Source",
                        ClusterContents.name(service) + ".leave" + ShippedFiles.nameSuffix(tree),
                        "Target",
                        target,
                        "ReadOnly",
                        true,
                        "VolumeOptions",
                        Map.of("NoCopy", true, "Labels", labels)));
        result.copies().put(target, entry);
    }

    private void file(String key, JsonView reference, String directory, String base, OfService result) {
        String name = reference.text("File", "Name");
        String target = MountLabels.normalized(name.startsWith("/") ? name : base + name);
        String path = freeName(
                new HashSet<>(result.copies().values()),
                entry("/" + directory, directory) + "/" + key + "." + fileName(target),
                "");
        result.copies().put(target, path);
        result.mounts().add(bind("./" + path, new JsonView(Map.of("Target", target, "ReadOnly", true))));
    }

    private String entry(String origin, String path) {
        return entries.computeIfAbsent(origin, _ -> freeName(taken, fileName(path), ""));
    }

    private static String fileName(String path) {
        String name = path.substring(path.lastIndexOf('/') + 1)
                .replaceAll("[^\\w.-]", "-")
                .replaceFirst("^\\.+", "");
        return name.isEmpty() ? "files" : name;
    }

    private static JsonView bind(String source, JsonView mount) {
        String subpath = mount.text("VolumeOptions", "Subpath");
        return new JsonView(Map.of(
                "Type",
                "bind",
                "Source",
                subpath.isEmpty() ? source : source + "/" + subpath,
                "Target",
                mount.text("Target"),
                "ReadOnly",
                mount.flag("ReadOnly")));
    }

    private String expand(JsonView service, String source) {
        JsonView node = cluster.node(nodeId).at("Description");
        String id = service.text("ID");
        String name = ClusterContents.name(service);
        String slot = service.has("Spec", "Mode", "Global") ? nodeId : "1";
        return new TemplateContext(
                        id,
                        name,
                        service.texts("Spec", "Labels"),
                        nodeId,
                        node.text("Hostname"),
                        node.text("Platform", "Architecture"),
                        "linux",
                        id,
                        name,
                        slot)
                .expand("the name of a volume", source, Map.of());
    }
}
