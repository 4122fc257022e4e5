package io.skep.control.data.mount;

import io.skep.common.volume.MountLabels;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.wire.AnonymousVolume;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/**
 * Finds the paths at which a service's image declares volumes that its spec does not mount. Only nodes have the image,
 * so these come from the status of tasks, and a service that loses its tasks remembers them.
 */
public final class ImageVolumeTargets {
    private ImageVolumeTargets() {}

    static List<String> of(Task task) {
        return task.getStatus().getContainer().getAnonymousVolumesList().stream()
                .map(AnonymousVolume::getTarget)
                .filter(target -> task.getSpec().getContainer().getMountsList().stream()
                        .noneMatch(mount ->
                                MountLabels.normalized(mount.getTarget()).equals(MountLabels.normalized(target))))
                .toList();
    }

    static List<String> of(ClusterState state, Service service) {
        Set<String> current = new TreeSet<>();
        Set<String> earlier = new TreeSet<>(service.getImageVolumesList());
        boolean runs = false;
        for (Task task : state.tasksOfService(service.getId())) {
            runs |= task.getStatus().getState() == TaskState.RUNNING;
            if (task.getStatus().getContainer().getAnonymousVolumesCount() == 0) {
                continue;
            }
            if (!TaskStates.isTerminal(task)) {
                current.addAll(of(task));
            } else if (task.getSpec().getContainer().getImage().equals(image(service))) {
                earlier.addAll(of(task));
            }
        }
        // A tag may name another image by now, so a running task knows best.
        return List.copyOf(runs || !current.isEmpty() ? current : earlier);
    }

    /**
     * Returns the service for a command to store. A separate write would change its version under a client that is
     * about to update it.
     */
    public static Service remembered(ClusterState state, Service before, Service after) {
        boolean idle = after.getStopped()
                || (after.getSpec().hasReplicated()
                        && after.getSpec().getReplicated().getReplicas() == 0);
        List<String> targets = !image(before).equals(image(after))
                ? List.of()
                : idle ? of(state, before) : before.getImageVolumesList();
        return targets.equals(after.getImageVolumesList())
                ? after
                : after.toBuilder()
                        .clearImageVolumes()
                        .addAllImageVolumes(targets)
                        .build();
    }

    private static String image(Service service) {
        return service.getSpec().getTask().getContainer().getImage();
    }
}
