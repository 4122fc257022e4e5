package io.skep.control.model;

import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.common.volume.MountLabels;
import io.skep.store.ClusterState;
import io.skep.wire.Annotations;
import io.skep.wire.ConvertedPath;
import io.skep.wire.Mount;
import io.skep.wire.ServiceSpec;
import io.skep.wire.VolumeRecord;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** Replaces the binds of directories that were converted to volumes, so that no client or rollback returns to them. */
public final class ConvertedBinds {
    private ConvertedBinds() {}

    /** Returns the volumes that have replaced directories. Reads all volume records. */
    public static List<VolumeRecord> all(ClusterState state) {
        return state.volumes().values().stream()
                .filter(volume -> volume.getProtection().hasConverted()
                        && !volume.getReplication().getRemoving())
                .toList();
    }

    /** Returns the path as a Compose file names it. */
    public static String source(ConvertedPath path) {
        return path.getProjectDirectory().isEmpty()
                ? path.getHostPath()
                : MountLabels.relative(path.getProjectDirectory(), path.getHostPath());
    }

    /** Returns the labels of the volume's mounts. */
    public static Map<String, String> labels(ConvertedPath path) {
        return new TreeMap<>(Map.of(
                StackLabels.NAMESPACE,
                path.getStack(),
                SkepLabel.VOLUME.key(),
                "pinned",
                SkepLabel.FILES_PATH.key(),
                source(path)));
    }

    public static ServiceSpec follow(ClusterState state, ServiceSpec spec) {
        List<Mount> mounts = spec.getTask().getContainer().getMountsList();
        if (mounts.isEmpty()) {
            return spec;
        }
        ServiceSpec.Builder next = spec.toBuilder();
        for (VolumeRecord volume : all(state)) {
            ConvertedPath path = volume.getProtection().getConverted();
            if (!path.getStack().equals(StackUpdates.stackOf(spec.getAnnotations()))) {
                continue;
            }
            for (int i = 0; i < mounts.size(); i++) {
                Mount mount = mounts.get(i);
                String source = MountLabels.normalized(mount.getSource());
                boolean isBind = mount.getSource().startsWith("/") && MountLabels.isWithin(source, path.getHostPath());
                if (isBind) {
                    next.getTaskBuilder()
                            .getContainerBuilder()
                            .getMountsBuilder(i)
                            .setType(Mount.Type.VOLUME)
                            .setSource(volume.getName())
                            .clearBindOptions()
                            .getVolumeOptionsBuilder()
                            .setNocopy(true)
                            .setSubpath(source.substring(path.getHostPath().length())
                                    .replaceFirst("^/", ""))
                            .putAllLabels(labels(path));
                }
                if (isBind || mount.getSource().equals(volume.getName())) {
                    unlist(next.getAnnotationsBuilder(), MountLabels.normalized(mount.getTarget()));
                }
            }
        }
        return next.build();
    }

    private static void unlist(Annotations.Builder service, String target) {
        for (SkepLabel label : List.of(SkepLabel.PROJECT_MOUNTS, SkepLabel.DATA_MOUNTS, SkepLabel.BACKUP_MOUNTS)) {
            String others = MountLabels.entries(service.getLabelsMap(), label.key()).stream()
                    .filter(entry -> !MountLabels.normalized(entry.strip()).equals(target))
                    .collect(Collectors.joining(","));
            if (others.isEmpty()) {
                service.removeLabels(label.key());
            } else {
                service.putLabels(label.key(), others);
            }
        }
    }
}
