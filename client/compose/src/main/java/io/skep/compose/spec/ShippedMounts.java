package io.skep.compose.spec;

import static io.skep.compose.spec.RelativeSources.below;
import static io.skep.compose.spec.RelativeSources.withParents;

import io.skep.common.files.ShippedFiles;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.compose.file.ComposeNode;
import io.skep.compose.file.ProjectFiles;
import io.skep.compose.spec.Shipment.Kind;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Decides what each relative bind mount becomes under {@link RelativeBinds#SHIP}.
 *
 * <p>Services that mount the same files see each other's writes, as on one host. So a writable path is the <i>root</i>
 * of a pinned volume, a path inside a root is a subpath of that volume, and a mount around a root gets that volume
 * mounted into it.
 */
final class ShippedMounts {
    /** The form of a mount. All forms but {@code SHIPPED} can preserve an already deployed mount. */
    enum Form {
        HOST_PATH,
        CONFIG,
        PLAIN_VOLUME,
        SHIPPED
    }

    private final StackScope scope;
    private final Set<String> overwrite;
    private final boolean forCompose;
    private final Set<String> deployedConfigs;
    private final Set<String> plainVolumes = new HashSet<>();
    private final Set<String> shippedVolumes = new HashSet<>();
    private final Set<String> deployedWithoutPath;
    private final NavigableSet<String> roots = new TreeSet<>();
    private final Map<String, ComposeNode> rootOrigins = new HashMap<>();
    private final Map<String, Shipment> shipments = new LinkedHashMap<>();

    ShippedMounts(StackScope scope, BindOptions options, InPlaceMounts inPlace) {
        this.scope = scope;
        this.overwrite = options.overwrite();
        this.forCompose = options.site().forCompose();
        deployedConfigs = scope.deployed()
                .configs()
                .map(config -> config.text("ConfigName"))
                .collect(Collectors.toSet());
        scope.deployed()
                .mounts()
                .forEach(mount -> (mount.text("VolumeOptions", "Labels", SkepLabel.FILES.key())
                                        .isEmpty()
                                ? plainVolumes
                                : shippedVolumes)
                        .add(mount.text("Source")));
        deployedWithoutPath = scope.deployed()
                .mounts()
                .filter(mount -> mount.text("VolumeOptions", "Labels", SkepLabel.FILES_PATH.key())
                        .isEmpty())
                .map(mount -> mount.text("Source"))
                .collect(Collectors.toSet());
        Map<String, ComposeNode> written = new LinkedHashMap<>();
        Set<String> sources = new HashSet<>();
        Set<String> lastWritten = new HashSet<>(shippedVolumes);
        scope.project().services().forEach((key, service) -> {
            for (ComposeNode mount : service.get("volumes").items()) {
                if (RelativeSources.isRelative(mount)) {
                    sources.add(source(mount));
                    if (!mount.get("read_only").flag()
                            && inPlace.path(key, mount) == null
                            && ConvertedMount.of(scope, mount) == null
                            && keptForm(key, mount) == null
                            && !copiesPerTask(key, mount)) {
                        written.putIfAbsent(source(mount), mount.get("source"));
                        lastWritten.add(lastMount(key, mount).text("Source"));
                    }
                }
            }
        });
        written.forEach((path, origin) -> {
            // The volume that has a path's data stays its root, whichever parent directories are mounted now. The
            // second
            // search finds it after its service was both removed and renamed.
            List<String> parents = withParents(path).stream()
                    .filter(parent -> !isPlainVolume(parent))
                    .toList();
            String root = parents.stream()
                    .filter(parent -> lastWritten.contains(name(parent)))
                    .findFirst()
                    .or(() -> parents.stream()
                            .filter(parent ->
                                    !scope.deployed().lastMountsOf(name(parent)).isEmpty())
                            .findFirst())
                    .orElseGet(() -> withParents(path).reversed().stream()
                            .filter(written::containsKey)
                            .findFirst()
                            .orElseThrow());
            roots.add(root);
            rootOrigins.putIfAbsent(root, written.getOrDefault(root, origin));
        });
        for (String path : new TreeSet<>(overwrite)) {
            if (withParents(path).stream().noneMatch(sources::contains)) {
                scope.diagnostics()
                        .error(
                                scope.project().root().get("services"),
                                "invalid --overwrite \"" + path + "\": no service mounts it; expected a path relative"
                                        + " to the project directory");
            }
        }
    }

    List<Shipment> shipments() {
        return List.copyOf(shipments.values());
    }

    Form form(String key, ComposeNode mount) {
        Form kept = keptForm(key, mount);
        if (kept != null) {
            return kept;
        }
        // Prefer a config, which also works on Docker Engine nodes. It is owned by root, so the file must be
        // world-readable.
        String path = source(mount);
        return mount.get("read_only").flag()
                        && root(path) == null
                        && fitsConfig(path)
                        && (scope.project().files().mode(path) & 0004) != 0
                ? Form.CONFIG
                : Form.SHIPPED;
    }

    private @Nullable Form keptForm(String key, ComposeNode mount) {
        String path = source(mount);
        if (withParents(path).stream().anyMatch(overwrite::contains)) {
            return null;
        }
        JsonView deployed = lastMount(key, mount);
        // "docker stack deploy" mounts the project's path instead of the volume that has the data.
        boolean hasLeftVolume = !scope.deployed().locatesBinds(scope.serviceName(key))
                && scope.deployed().hasVolumeFor(scope.project().name(), path);
        if (deployed.text("Type").equals("bind")
                && deployed.text("Source").equals(scope.project().files().absolute(path))
                && !hasLeftVolume) {
            return Form.HOST_PATH;
        }
        if (deployedConfigs.contains(name(path)) && fitsConfig(path)) {
            return Form.CONFIG;
        }
        return isPlainVolume(path) ? Form.PLAIN_VOLUME : null;
    }

    private boolean isPlainVolume(String path) {
        return plainVolumes.contains(name(path)) && !shippedVolumes.contains(name(path));
    }

    private boolean fitsConfig(String path) {
        long size = scope.project().files().size(path);
        return scope.project().files().kind(path).isFile() && size > 0 && size <= DataConverter.CONFIG_BYTES_MAX;
    }

    /** Scaling a deployed service up keeps its volume: empty copies would hide its data. */
    private boolean copiesPerTask(String key, ComposeNode mount) {
        JsonView deployed = lastMount(key, mount);
        boolean pinned = withParents(source(mount)).stream().map(this::name).anyMatch(deployed.text("Source")::equals);
        return !pinned && (isGlobal(key) || replicas(key) > 1);
    }

    /** Returns the mounts for a relative bind of the form {@link Form#SHIPPED}. */
    List<Map<String, Object>> convert(String key, ComposeNode mount) {
        String path = source(mount);
        String target = mount.get("target").text();
        boolean readOnly = mount.get("read_only").flag();
        String root = isGlobal(key) ? null : root(path);
        List<Map<String, Object>> mounts = new ArrayList<>();
        Shipment shipment;
        if (root != null && (readOnly || !copiesPerTask(key, mount))) {
            shipment = writable(root);
            String subpath = below(root, path);
            mounts.add(mount(shipment, target, readOnly, subpath.isEmpty() ? fileSubpath(root) : subpath));
        } else {
            shipment = add(readOnly ? Kind.READ_ONLY : Kind.PER_TASK, path, mount.get("source"));
            mounts.add(mount(shipment, target, readOnly, fileSubpath(path)));
            if (!readOnly && !hasCopies(lastMount(key, mount))) {
                scope.diagnostics()
                        .note(
                                mount.get("source"),
                                "the service has several tasks, so each gets its own copy of " + path
                                        + ", which is discarded with it; to keep the data, use a named volume");
            } else if (readOnly && root(path) != null) {
                scope.remark(mount.get("source"), "a global service does not see what others write to " + path);
            }
        }
        if (shipment.kind() != Kind.PER_TASK && !isGlobal(key)) {
            addInnerRoots(key, path, target, readOnly, mounts);
        }
        return mounts;
    }

    private static boolean hasCopies(JsonView deployed) {
        return deployed.text("Source").isEmpty() && deployed.has("VolumeOptions", "Labels", SkepLabel.FILES.key());
    }

    private void addInnerRoots(
            String key, String path, String target, boolean readOnly, List<Map<String, Object>> mounts) {
        List<String> own = service(key).get("volumes").items().stream()
                .map(mount -> directory(mount.get("target").text()))
                .toList();
        for (String inner : rootsBelow(path)) {
            String at = directory(target) + below(path, inner);
            boolean covered = own.stream()
                    .anyMatch(other -> other.length() > directory(target).length() && (at + "/").startsWith(other));
            if (!covered) {
                mounts.add(mount(writable(inner), at, readOnly, fileSubpath(inner)));
            }
        }
    }

    private static String directory(String target) {
        return target.endsWith("/") ? target : target + "/";
    }

    private List<String> rootsBelow(String path) {
        return roots.subSet(path + "/", path + "0").stream()
                .filter(root -> withParents(root).contains(path))
                .toList();
    }

    private Shipment writable(String root) {
        ComposeNode origin = rootOrigins.getOrDefault(root, scope.project().root());
        if (!forCompose) {
            scope.noteNewObject(origin, name(root), root + " becomes the pinned volume " + name(root));
        }
        return add(Kind.WRITABLE, root, origin);
    }

    private Shipment add(Kind kind, String path, ComposeNode origin) {
        return shipments.computeIfAbsent(kind + " " + path, _ -> {
            Set<String> replaced = withParents(path).stream().anyMatch(overwrite::contains)
                    ? Set.of("")
                    : overwrite.stream()
                            .filter(each -> path.equals(root(each)))
                            .map(each -> below(path, each))
                            .collect(Collectors.toSet());
            return new Shipment(
                    kind,
                    path,
                    scope.project().files().absolute(path),
                    name(path),
                    origin,
                    kind == Kind.PER_TASK
                            ? Set.of()
                            : rootsBelow(path).stream()
                                    .map(root -> below(path, root))
                                    .collect(Collectors.toSet()),
                    replaced);
        });
    }

    private Map<String, Object> mount(Shipment shipment, String target, boolean readOnly, String subpath) {
        Map<String, String> labels = new LinkedHashMap<>();
        labels.put(StackLabels.NAMESPACE, scope.project().name());
        labels.put(SkepLabel.FILES.key(), shipment.key());
        if (shipment.kind() != Kind.PER_TASK) {
            labels.put(SkepLabel.VOLUME.key(), shipment.kind() == Kind.WRITABLE ? "pinned" : "ephemeral");
            // Adding the label to a deployed volume would restart its tasks.
            if (ShippedFiles.projectPath(shipment.volume(), labels).isEmpty()
                    && !deployedWithoutPath.contains(shipment.volume())) {
                labels.put(SkepLabel.FILES_PATH.key(), shipment.path());
            }
        }
        SpecFields spec = new SpecFields()
                .put("Type", "volume")
                .put("Source", shipment.kind() == Kind.PER_TASK ? "" : shipment.volume())
                .put("Target", target);
        if (readOnly) {
            spec.put("ReadOnly", true);
        }
        return spec.object(
                        "VolumeOptions",
                        new SpecFields()
                                .put("NoCopy", true)
                                .put("Labels", labels)
                                .put("Subpath", subpath))
                .toMap();
    }

    /** A single file is shipped inside a directory. A deployed file may be missing from a fresh clone. */
    private String fileSubpath(String path) {
        String name = RelativeSources.fileName(path);
        ProjectFiles.Kind kind = scope.project().files().kind(path);
        List<JsonView> mounts = scope.deployed().lastMountsOf(name(path));
        boolean file = kind.isFile()
                || (kind == ProjectFiles.Kind.MISSING
                        && !mounts.isEmpty()
                        && mounts.stream()
                                .allMatch(mount ->
                                        mount.text("VolumeOptions", "Subpath").equals(name)));
        return file ? name : "";
    }

    private @Nullable String root(String path) {
        return withParents(path).stream().filter(roots::contains).findFirst().orElse(null);
    }

    private JsonView lastMount(String key, ComposeNode mount) {
        return scope.deployed()
                .lastMount(scope.serviceName(key), mount.get("target").text());
    }

    private ComposeNode service(String key) {
        return scope.project().root().get("services").get(key);
    }

    private boolean isGlobal(String key) {
        return service(key).get("deploy").get("mode").text().startsWith("global");
    }

    private long replicas(String key) {
        return service(key)
                .get("deploy")
                .get("replicas")
                .or(service(key).get("scale"))
                .number();
    }

    private String name(String path) {
        return RelativeSources.objectName(scope.project().name(), path);
    }

    private static String source(ComposeNode mount) {
        return mount.get("source").text();
    }
}
