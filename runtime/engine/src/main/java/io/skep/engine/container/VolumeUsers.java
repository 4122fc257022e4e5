package io.skep.engine.container;

import io.skep.common.EngineException;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.MountPoint;
import io.skep.engine.volume.Volumes;
import java.util.List;
import java.util.function.Predicate;

/** Finds the containers that use a volume, and removes a volume that only the task history refers to. */
public final class VolumeUsers {
    private static final String TASK_LABEL = "com.docker.swarm.task.id";

    private final Containers containers;
    private final Volumes volumes;

    public VolumeUsers(Containers containers, Volumes volumes) {
        this.containers = containers;
        this.volumes = volumes;
    }

    /** Returns the running or starting containers that have a matching mount of a volume. */
    public List<ContainerRecord> running(String name, Predicate<MountPoint> wanted) {
        return users(name, wanted).stream()
                .map(Container::record)
                .filter(VolumeUsers::isRunning)
                .toList();
    }

    /**
     * Removes a volume, if it exists, and the stopped task containers that use it.
     *
     * @throws EngineException CONFLICT if another container uses it
     */
    public void remove(String name) throws InterruptedException {
        List<Container> users = users(name, _ -> true);
        requireStoppedTasks(users);
        for (Container container : users) {
            containers.ensureRemoved(container);
        }
        volumes.remove(name, true);
    }

    /** Throws what {@link #remove} would. */
    public void requireRemovable(String name) {
        requireStoppedTasks(users(name, _ -> true));
    }

    private static void requireStoppedTasks(List<Container> users) {
        for (Container container : users) {
            if (!isTask(container.record()) || isRunning(container.record())) {
                throw EngineException.conflict("it is in use by container " + name(container.record()));
            }
        }
    }

    private List<Container> users(String name, Predicate<MountPoint> wanted) {
        return containers.all().stream()
                .filter(container -> container.record().getMountsList().stream()
                        .anyMatch(mount -> mount.getType().equals("volume")
                                && mount.getName().equals(name)
                                && wanted.test(mount)))
                .toList();
    }

    public static boolean isTask(ContainerRecord container) {
        return container.getConfig().containsLabels(TASK_LABEL);
    }

    public static String name(ContainerRecord container) {
        return container.getName().replaceFirst("^/", "");
    }

    public static boolean isRunning(ContainerRecord container) {
        return switch (container.getState().getStatus()) {
            case RUNNING, PAUSED, RESTARTING -> true;
            case CREATED, REMOVING, EXITED, DEAD, UNRECOGNIZED -> false;
        };
    }
}
