package io.skep.task.data.worker;

import io.skep.engine.container.Container;
import io.skep.engine.container.Containers;
import io.skep.engine.record.ContainerStatus;
import io.skep.engine.record.MountPoint;
import io.skep.task.data.path.BoundPath;
import io.skep.wire.VolumeClaim;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/** Finds the containers of this node that can write to a volume or a host path. */
public final class DataWriters {
    private final Supplier<Containers> containers;

    public DataWriters(Supplier<Containers> containers) {
        this.containers = containers;
    }

    List<Container> all(VolumeClaim claim) throws IOException {
        Predicate<MountPoint> ofData = claim.getHostPath().isEmpty()
                ? mount -> mount.getType().equals("volume") && mount.getName().equals(claim.getName())
                : BoundPath.of(claim.getHostPath())::contains;
        return containers.get().all().stream()
                .filter(container -> container.record().getMountsList().stream()
                        .anyMatch(mount -> mount.getWritable() && ofData.test(mount)))
                .toList();
    }

    public List<Container> running(VolumeClaim claim) throws IOException {
        return all(claim).stream()
                .filter(container -> List.of(ContainerStatus.RUNNING, ContainerStatus.PAUSED)
                        .contains(container.record().getState().getStatus()))
                .toList();
    }

    /** Changes when a writer starts, stops or is unpaused. One that runs unpaused never equals its earlier state. */
    public Map<String, Object> states(VolumeClaim claim) throws IOException {
        return all(claim).stream()
                .filter(container -> container.record().getState().getStatus() != ContainerStatus.CREATED)
                .collect(Collectors.toMap(
                        Container::id,
                        container -> container.record().getState().getStatus() == ContainerStatus.RUNNING
                                ? new Object()
                                : List.of(
                                        container.record().getState().getStatus(),
                                        container.record().getState().getStartedAt())));
    }
}
