package io.skep.task.container;

import com.google.protobuf.Timestamp;
import io.skep.common.label.SkepLabel;
import io.skep.common.volume.MountLabels;
import io.skep.engine.container.Container;
import io.skep.engine.container.Containers;
import io.skep.engine.record.ContainerStatus;
import io.skep.engine.record.CreateVolume;
import io.skep.engine.record.MountPoint;
import io.skep.engine.volume.VolumeTakeover;
import io.skep.engine.volume.Volumes;
import io.skep.wire.Mount;
import io.skep.wire.Task;
import java.io.IOException;
import java.time.Instant;
import java.util.Comparator;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Gives a slot's anonymous volumes the names that the manager has chosen for them. */
final class KeptVolumes {
    private KeptVolumes() {}

    /** Adopts the anonymous volumes of the slot's latest container on this node, which may be the task's own. */
    static void takeOver(Task task, Containers containers, Volumes volumes) throws IOException {
        for (Mount mount : task.getSpec().getContainer().getMountsList()) {
            if (!mount.getVolumeOptions().containsLabels(SkepLabel.VOLUME_ANONYMOUS.key())
                    || !isFirstGeneration(task, mount)) {
                continue;
            }
            Container latest = latest(task, containers);
            if (latest == null) {
                return;
            }
            for (MountPoint point : latest.record().getMountsList()) {
                if (point.getAnonymous()
                        && MountLabels.normalized(point.getDestination())
                                .equals(MountLabels.normalized(mount.getTarget()))) {
                    CreateVolume named = CreateVolume.newBuilder()
                            .setName(mount.getSource())
                            .setDriver("local")
                            .putAllLabels(mount.getVolumeOptions().getLabelsMap())
                            .build();
                    VolumeTakeover.run(volumes, latest.id(), point, named, latest::replaceMount);
                }
            }
        }
    }

    /** After a release, a move or a restore, the data in an old container's volume is stale. */
    private static boolean isFirstGeneration(Task task, Mount mount) {
        return task.getVolumeClaimsList().stream()
                .noneMatch(claim -> claim.getName().equals(mount.getSource()) && claim.getGeneration() != 1);
    }

    /** A container that never started has no data, so it counts only if it is the task's own and the only one. */
    private static @Nullable Container latest(Task task, Containers containers) {
        String name = TaskTemplates.name(task);
        String slotPrefix = name.substring(0, name.lastIndexOf('.') + 1);
        return containers.all().stream()
                .filter(container -> {
                    Map<String, String> labels = container.record().getConfig().getLabelsMap();
                    String other = labels.getOrDefault(TaskContainer.LABEL + "task.name", "");
                    return task.getServiceId().equals(labels.get(TaskContainer.LABEL + "service.id"))
                            && other.startsWith(slotPrefix)
                            && (hasStarted(container) || other.equals(name));
                })
                .max(Comparator.comparing(KeptVolumes::hasStarted)
                        .thenComparing(
                                container -> container.record().getState().getStatus() == ContainerStatus.RUNNING)
                        .thenComparing(KeptVolumes::createdAt))
                .orElse(null);
    }

    private static Instant createdAt(Container container) {
        Timestamp created = container.record().getCreated();
        return Instant.ofEpochSecond(created.getSeconds(), created.getNanos());
    }

    private static boolean hasStarted(Container container) {
        return container.record().getState().getStatus() != ContainerStatus.CREATED;
    }
}
