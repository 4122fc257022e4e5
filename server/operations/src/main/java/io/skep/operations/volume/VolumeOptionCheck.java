package io.skep.operations.volume;

import io.skep.apitypes.ErrorCode;
import io.skep.apitypes.stack.StackCheckResult.Rejection;
import io.skep.common.label.StackLabels;
import io.skep.common.text.ShellWords;
import io.skep.engine.volume.Volumes;
import io.skep.manager.ClusterAccess;
import io.skep.operations.volume.NodeVolumes.Inventory;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.LocalVolume;
import io.skep.wire.Mount;
import io.skep.wire.Service;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * Rejects a deployment that changes the driver or the driver options of a volume that a node has. Those apply only when
 * a volume is created, so the tasks would silently go on using the old location.
 */
final class VolumeOptionCheck {
    private VolumeOptionCheck() {}

    /** @param changed whether the service has mounted the volume with another driver or other options so far */
    private record Wanted(Service service, Mount mount, boolean changed) {}

    static List<Rejection> of(ClusterAccess cluster, List<Service> services) throws InterruptedException {
        ClusterState state = cluster.localState();
        Map<String, Wanted> volumes = new TreeMap<>();
        for (Service service : services) {
            Service deployed = state.services().byName(DisplayFormat.serviceName(service));
            declared(service).forEach(mount -> {
                List<Mount> before = Stream.ofNullable(deployed)
                        .flatMap(VolumeOptionCheck::declared)
                        .filter(other -> other.getSource().equals(mount.getSource()))
                        .toList();
                boolean changed = before.stream()
                        .anyMatch(other -> !differences(mount, driver(other), options(other))
                                .isEmpty());
                // A volume with a record, or one that has been mounted without options, needs no question to all nodes.
                boolean isPlain = differences(mount, Volumes.LOCAL, Map.of()).isEmpty()
                        && (state.volumes().get(mount.getSource()) != null || (!before.isEmpty() && !changed));
                if (!isPlain) {
                    volumes.putIfAbsent(mount.getSource(), new Wanted(service, mount, changed));
                }
            });
        }
        List<Rejection> rejections = new ArrayList<>();
        if (volumes.isEmpty()) {
            return rejections;
        }
        for (Inventory node : new NodeVolumes(cluster)
                .list(state.nodes().values(), volumes.keySet())
                .values()) {
            volumes.forEach((name, wanted) -> {
                LocalVolume volume = node.volumes().get(name);
                if (volume != null && follows(volume, wanted)) {
                    List<String> keys = differences(wanted.mount(), volume.getDriver(), volume.getOptionsMap());
                    if (!keys.isEmpty()) {
                        rejections.add(new Rejection(
                                "service",
                                DisplayFormat.serviceName(wanted.service()),
                                message(volume, DisplayFormat.name(node.node()), keys),
                                ErrorCode.ofStatus(409)));
                    }
                }
            });
        }
        return rejections;
    }

    /** Returns the mounts of the volumes that a stack's files declare. An external one lacks the label. */
    private static Stream<Mount> declared(Service service) {
        return service.getSpec().getTask().getContainer().getMountsList().stream()
                .filter(mount -> mount.getType() == Mount.Type.VOLUME
                        && !mount.getSource().isEmpty()
                        && mount.getVolumeOptions().containsLabels(StackLabels.NAMESPACE));
    }

    /** As in Compose, a volume that somebody else has created is used as it is. */
    private static boolean follows(LocalVolume volume, Wanted wanted) {
        return wanted.changed()
                || wanted.mount()
                        .getVolumeOptions()
                        .getLabelsOrThrow(StackLabels.NAMESPACE)
                        .equals(volume.getLabelsMap().get(StackLabels.NAMESPACE));
    }

    /** Returns the keys of the Compose file that differ. Their values may be passwords. */
    private static List<String> differences(Mount mount, String driver, Map<String, String> options) {
        if (!withoutTag(driver(mount)).equals(withoutTag(driver))) {
            return List.of("driver");
        }
        return Stream.concat(options.keySet().stream(), options(mount).keySet().stream())
                .filter(key -> !Objects.equals(options.get(key), options(mount).get(key)))
                .distinct()
                .sorted()
                .map(key -> "driver_opts." + key)
                .toList();
    }

    private static String withoutTag(String driver) {
        return driver.replaceFirst(":latest$", "");
    }

    private static String driver(Mount mount) {
        String name = mount.getVolumeOptions().getDriverConfig().getName();
        return name.isEmpty() ? Volumes.LOCAL : name;
    }

    private static Map<String, String> options(Mount mount) {
        return mount.getVolumeOptions().getDriverConfig().getOptionsMap();
    }

    private static String message(LocalVolume volume, String node, List<String> keys) {
        boolean keepsFiles = volume.getDriver().equals(Volumes.LOCAL) && volume.containsOptions("device");
        return "volume " + volume.getName() + " exists on node " + node + " with another " + String.join(", ", keys)
                + ", which cannot change; undo that, or give the volume a new name in the file"
                + (keepsFiles
                        ? ". To create it again, which keeps the files on its device, run \"skep compose down\" and \"skep volume rm "
                                + volume.getName() + " --node " + ShellWords.quote(node) + "\""
                        : " and copy its data there");
    }
}
