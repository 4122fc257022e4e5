package io.skep.control.deployment.image;

import io.skep.common.volume.ImageVolumeChange;
import io.skep.common.volume.MountLabels;
import io.skep.control.data.mount.MountData;
import io.skep.control.model.TaskStates;
import io.skep.wire.ImageCheck;
import io.skep.wire.ServiceSpec;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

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
        Set<String> settled = new TreeSet<>();
        Set<String> data = new TreeSet<>();
        for (MountData mount : MountData.of(watched.state(), watched.service())) {
            (mount.isWritableData() && !mount.isEphemeral() ? data : settled)
                    .add(MountLabels.normalized(mount.target()));
        }
        // Each run of a job has new anonymous volumes.
        if (!TaskStates.isJob(watched.service())) {
            data.addAll(check.getCurrentVolumes().getPathsList());
        }
        Stream.concat(data.stream(), declared.stream())
                .filter(path -> MountData.at(spec, path).isDisposable(spec.getAnnotations()))
                .forEach(settled::add);
        // An image that has left its registry may have declared any of them.
        return ImageVolumeChange.of(
                check.hasCurrentVolumes() ? check.getCurrentVolumes().getPathsList() : data, declared, data, settled);
    }
}
