package io.skep.control.volume;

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
 * so these come from the status of tasks.
 */
public final class ImageVolumeTargets {
    private ImageVolumeTargets() {}

    static List<String> of(Task task) {
        return task.getStatus().getContainer().getAnonymousVolumesList().stream()
                .map(AnonymousVolume::getTarget)
                .filter(target -> task.getSpec().getContainer().getMountsList().stream()
                        .noneMatch(mount -> MountData.of(mount).isAt(target)))
                .toList();
    }

    static List<String> of(ClusterState state, Service service) {
        Set<String> current = new TreeSet<>();
        Set<String> earlier = new TreeSet<>();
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

    private static String image(Service service) {
        return service.getSpec().getTask().getContainer().getImage();
    }
}
