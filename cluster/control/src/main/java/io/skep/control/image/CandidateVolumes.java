package io.skep.control.image;

import io.skep.common.ImageVolumeChange;
import io.skep.common.MountLabels;
import io.skep.control.model.TaskStates;
import io.skep.control.volume.BackupLabels;
import io.skep.control.volume.BackupMounts;
import io.skep.control.volume.MountData;
import io.skep.wire.ImageCheck;
import io.skep.wire.Mount;
import io.skep.wire.ServiceSpec;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/** Compares the volumes that a newer image declares with the data of a watched service. */
public final class CandidateVolumes {
    private CandidateVolumes() {}

    /** Returns what one of the candidates of the last check changes. */
    public static ImageVolumeChange change(WatchedService watched, String image) {
        ImageCheck check = watched.watch().getCheck();
        List<String> declared = check.getCandidatesList().stream()
                .filter(candidate -> candidate.getImage().equals(image))
                .flatMap(candidate -> candidate.getVolumes().getPathsList().stream())
                .toList();
        if (declared.isEmpty()) {
            return ImageVolumeChange.NONE;
        }
        ServiceSpec spec = watched.service().getSpec();
        Set<String> settled = new TreeSet<>(BackupLabels.disposableTargets(spec));
        Set<String> data = new TreeSet<>(BackupMounts.targets(spec.getAnnotations()));
        for (Mount mount : spec.getTask().getContainer().getMountsList()) {
            (holdsData(mount) ? data : settled).add(MountLabels.normalized(mount.getTarget()));
        }
        // Each run of a job has new anonymous volumes.
        if (!TaskStates.isJob(watched.service())) {
            data.addAll(check.getCurrentVolumes().getPathsList());
            watched.state().tasksOfService(watched.id()).stream()
                    .filter(TaskStates::isServing)
                    .flatMap(task -> task.getStatus().getContainer().getAnonymousVolumesList().stream())
                    .forEach(volume -> data.add(MountLabels.normalized(volume.getTarget())));
        }
        // An image that has left its registry may have declared any of them.
        return ImageVolumeChange.of(
                check.hasCurrentVolumes() ? check.getCurrentVolumes().getPathsList() : data, declared, data, settled);
    }

    private static boolean holdsData(Mount mount) {
        return !mount.getReadonly()
                && !BackupLabels.isDisposable(mount)
                && (mount.getType() == Mount.Type.VOLUME || MountData.of(mount).isDataBind());
    }
}
