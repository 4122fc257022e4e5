package io.skep.task.data.worker;

import io.skep.engine.container.Container;
import io.skep.engine.container.Containers;
import io.skep.engine.record.ContainerState;
import io.skep.engine.record.ContainerStatus;
import io.skep.engine.record.MountPoint;
import io.skep.task.data.path.BoundPath;
import io.skep.wire.VolumeClaim;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.function.Supplier;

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

    /** Changes when a writer starts or is unpaused. One that runs unpaused never equals its earlier state. */
    public Map<String, Object> states(VolumeClaim claim) throws IOException {
        Map<String, Object> states = new HashMap<>();
        for (Container container : all(claim)) {
            activity(container.record().getState()).ifPresent(activity -> states.put(container.id(), activity));
        }
        return states;
    }

    /** The removal of a container changes its status too, and writes nothing. */
    static Optional<Object> activity(ContainerState state) {
        if (state.getStatus() == ContainerStatus.RUNNING) {
            return Optional.of(new Object());
        }
        return state.hasStartedAt()
                ? Optional.of(List.of(state.getStatus() == ContainerStatus.PAUSED, state.getStartedAt()))
                : Optional.empty();
    }
}
