package io.skep.compose.adopt;

import static io.skep.compose.adopt.ComposeDocuments.setUnlessEmpty;

import io.skep.common.json.JsonView;
import io.skep.common.volume.AnonymousVolumeNames;
import io.skep.common.volume.MountLabels;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Describes a service's mounts as the items of {@code volumes}, and names its anonymous volumes. */
final class ContainerMountKeys {
    private final ObservedService observed;
    private final ProjectObjects objects;

    ContainerMountKeys(ObservedService observed, ProjectObjects objects) {
        this.observed = observed;
        this.objects = objects;
    }

    List<Map<String, @Nullable Object>> derive() {
        return derive(observed.container());
    }

    /** Returns whether all replicas that the service gets have the same mounts. */
    boolean areAlike() {
        return observed.containers().stream()
                        .limit(observed.replicas())
                        .map(this::derive)
                        .distinct()
                        .count()
                == 1;
    }

    private List<Map<String, @Nullable Object>> derive(JsonView container) {
        List<Map<String, @Nullable Object>> items = new ArrayList<>();
        for (JsonView mount : mounts(container)) {
            JsonView request = container.list("HostConfig", "Mounts").stream()
                    .filter(each -> MountLabels.normalized(each.text("Target")).equals(target(mount)))
                    .findFirst()
                    .orElse(JsonView.EMPTY);
            Map<String, @Nullable Object> item = new LinkedHashMap<>();
            item.put("type", mount.text("Type"));
            item.put("target", target(mount));
            if (mount.text("Type").equals("bind")) {
                item.put("source", MountLabels.normalized(mount.text("Source")));
            } else if (mount.text("Type").equals("volume") && !isAnonymous(container, mount)) {
                item.put("source", objects.volume(mount.text("Name")));
            }
            setUnlessEmpty(item, "read_only", !mount.flag("RW"));
            // Docker chooses rslave by itself for a path around its data root.
            if (!mount.text("Propagation").equals("rprivate")
                    && (mount.text("Mode").contains(mount.text("Propagation"))
                            || request.has("BindOptions", "Propagation"))) {
                setUnlessEmpty(item, "bind.propagation", mount.text("Propagation"));
            }
            setUnlessEmpty(item, "bind.recursive", request.flag("BindOptions", "NonRecursive") ? "disabled" : "");
            setUnlessEmpty(
                    item,
                    "volume.nocopy",
                    request.flag("VolumeOptions", "NoCopy")
                            || mount.text("Mode").contains("nocopy"));
            setUnlessEmpty(item, "volume.subpath", request.text("VolumeOptions", "Subpath"));
            setUnlessEmpty(item, "tmpfs.size", request.number("TmpfsOptions", "SizeBytes"));
            setUnlessEmpty(item, "tmpfs.mode", request.number("TmpfsOptions", "Mode"));
            items.add(item);
        }
        return items;
    }

    /** Returns the names under which the cluster keeps the anonymous volumes, by their names in Docker. */
    Map<String, String> keptNames() {
        Map<String, String> names = new TreeMap<>();
        for (JsonView container : observed.containers()) {
            mounts(container).stream()
                    .filter(mount -> isAnonymous(container, mount))
                    .forEach(mount -> names.put(mount.text("Name"), keptName(container, mount)));
        }
        return names;
    }

    private String keptName(JsonView container, JsonView mount) {
        return AnonymousVolumeNames.of(observed.name(), observed.containers().indexOf(container) + 1L, target(mount));
    }

    /**
     * Only its name tells an anonymous volume, because Compose passes it by that name to a recreated container. One
     * that others mount too, as with {@code volumes_from}, counts as named.
     */
    private boolean isAnonymous(JsonView container, JsonView mount) {
        String name = mount.text("Name");
        String kept = keptName(container, mount);
        return mount.flag("RW")
                && (name.equals(kept)
                        || (name.matches("[0-9a-f]{64}")
                                && !observed.docker().volume(kept).has()))
                && observed.docker().volume(name).texts("Options").isEmpty()
                && !objects.declaresVolume(name)
                && observed.docker().containers().stream()
                                .filter(other -> observed.containers().contains(other)
                                        || !ObservedService.nameOf(other).equals(observed.name()))
                                .flatMap(other -> other.list("Mounts").stream())
                                .filter(other -> other.text("Name").equals(name))
                                .count()
                        == 1;
    }

    /** A tmpfs hides an image's volume at the same path. */
    static List<JsonView> mounts(JsonView container) {
        List<String> hidden = container.fields("HostConfig", "Tmpfs").keySet().stream()
                .map(MountLabels::normalized)
                .toList();
        return container.list("Mounts").stream()
                .filter(mount -> !hidden.contains(target(mount)))
                .sorted(Comparator.comparing(ContainerMountKeys::target))
                .toList();
    }

    static String target(JsonView mount) {
        return MountLabels.normalized(mount.text("Destination"));
    }
}
