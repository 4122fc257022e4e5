package io.skep.engine.gate;

import io.skep.common.volume.MountLabels;
import io.skep.common.volume.VolumeWriters;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.MountPoint;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** What the rules read from the records of containers, and how they name it. */
final class Writers {
    private static final String SWARM_LABEL = "com.docker.swarm.";

    private Writers() {}

    /** Returns the volumes and bind mounts that a container can write to. */
    static List<MountPoint> mounts(ContainerRecord container) {
        return container.getMountsList().stream().filter(Writers::isWritten).toList();
    }

    /** Returns the one of those that has a normalized path of the container. */
    static Optional<MountPoint> mountOf(ContainerRecord container, String path) {
        return container.getMountsList().stream()
                .filter(mount -> MountLabels.isWithin(path, MountLabels.normalized(mount.getDestination())))
                .max(Comparator.comparingInt(mount -> mount.getDestination().length()))
                .filter(Writers::isWritten);
    }

    /** Returns a normalized path of the container relative to the mount that has it. */
    static String below(MountPoint mount, String path) {
        return path.substring(MountLabels.normalized(mount.getDestination()).length())
                .replaceFirst("^/", "");
    }

    private static boolean isWritten(MountPoint mount) {
        return mount.getWritable() && (isVolume(mount) || mount.getType().equals("bind"));
    }

    static boolean isVolume(MountPoint mount) {
        return mount.getType().equals("volume");
    }

    static String title(MountPoint mount) {
        return isVolume(mount) ? "volume " + mount.getName() : "directory " + mount.getSource();
    }

    /** Returns the volume labels that the container's own mount declares. */
    static Map<String, String> declaredLabels(ContainerRecord container, MountPoint point) {
        return container.getHostConfig().getMountsList().stream()
                .filter(mount -> isVolume(point) && mount.getSource().equals(point.getName()))
                .map(mount -> mount.getVolumeOptions().getLabelsMap())
                .findFirst()
                .orElse(Map.of());
    }

    /** Returns whether the labels of two mounts allow them to write at the same time. */
    static boolean mayShare(Map<String, String> one, Map<String, String> other) {
        return !VolumeWriters.allowOne(one)
                && !VolumeWriters.allowOne(other)
                && (VolumeWriters.allowMany(one) || VolumeWriters.allowMany(other));
    }

    /** The labels alone prove nothing: an image that was committed from a task has them too. */
    static boolean isTask(ContainerRecord container) {
        return container.hasOrigin() || container.getName().equals(swarmLabel(container, "task.name"));
    }

    /** Refuses a mount because another container writes to it. */
    static StartRefusal secondWriter(ContainerRecord container, MountPoint mount, String why, ContainerRecord other) {
        boolean ofService = isTask(container)
                && isTask(other)
                && swarmLabel(container, "service.id").equals(swarmLabel(other, "service.id"));
        boolean predecessor = ofService && slot(container).equals(slot(other));
        String advice;
        if (ofService) {
            advice = predecessor
                    ? VolumeWriters.AWAITS_PREDECESSOR
                    : "run one replica, or give each replica its own volume";
        } else if (isTask(container)) {
            advice = "stop that container, or mount it read-only in the one that is not the server";
        } else if (isTask(other)) {
            advice = "it is a task of service " + swarmLabel(other, "service.name")
                    + ", so reach that server with skep compose exec or skep exec, or stop it first with skep stop";
        } else {
            advice = "stop that container first, or give this one its own data";
        }
        return new StartRefusal(
                predecessor ? StartRefusal.Reason.PREDECESSOR : StartRefusal.Reason.OTHER_WRITER,
                mount,
                title(mount) + " " + why + ", and container " + other.getName() + " writes to it; " + advice);
    }

    /** A task is named SERVICE.SLOT.ID. */
    private static String slot(ContainerRecord container) {
        String name = swarmLabel(container, "task.name");
        return name.substring(0, name.lastIndexOf('.') + 1);
    }

    private static String swarmLabel(ContainerRecord container, String name) {
        return container.getConfig().getLabelsOrDefault(SWARM_LABEL + name, "");
    }
}
