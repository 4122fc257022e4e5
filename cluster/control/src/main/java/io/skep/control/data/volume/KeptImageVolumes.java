package io.skep.control.data.volume;

import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.common.volume.AnonymousVolumeNames;
import io.skep.common.volume.ImageVolumeChange;
import io.skep.common.volume.MountLabels;
import io.skep.control.data.mount.BackupMounts;
import io.skep.control.data.mount.MountData;
import io.skep.control.data.mount.VolumeKinds;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.wire.Annotations;
import io.skep.wire.Command;
import io.skep.wire.DataRecord;
import io.skep.wire.DataUse;
import io.skep.wire.Mount;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskSpec;
import io.skep.wire.VolumeRecord;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * Carries the kept volumes of an image over to a service's next spec. They are in no Compose file, so the docker CLI
 * leaves them out, and the next task would start without its data.
 *
 * <p>Such a volume is an anonymous mount with only the stack's label, or a path in {@link SkepLabel#BACKUP_MOUNTS} that
 * the spec does not mount. It stays until the spec mounts something else there or declares the path disposable.
 */
public final class KeptImageVolumes {
    private KeptImageVolumes() {}

    /**
     * Returns a command whose spec, if it has one, keeps these volumes.
     *
     * @param planned whether the command is part of a deployment or of its dry run
     */
    public static Command addTo(ClusterState state, Command command, boolean planned) {
        boolean creates = command.hasCreateService();
        ServiceSpec given = creates
                ? command.getCreateService().getSpec()
                : command.getUpdateService().getSpec();
        // As with Compose, each run of a job gets new volumes.
        if (stack(given.getAnnotations()).isEmpty() || given.hasReplicatedJob() || given.hasGlobalJob()) {
            return command;
        }
        Command.Builder completed = command.toBuilder();
        Service current = state.services().get(command.getUpdateService().getServiceId());
        if (creates) {
            recall(state, completed.getCreateServiceBuilder().getSpecBuilder(), planned && isFromSkep(given));
        } else if (current != null
                && StackUpdates.stackOf(current).equals(stack(given.getAnnotations()))
                && !isDeliberate(given, current.getSpec(), planned)) {
            carry(current.getSpec(), completed.getUpdateServiceBuilder().getSpecBuilder());
        }
        return completed.build();
    }

    /**
     * Keeps the volumes that a service's next image adds, as {@code skep stack deploy} would. That pins the tasks, so a
     * service from the docker CLI gets only those that take over from a path with data.
     */
    public static void keepAdded(ServiceSpec.Builder spec, ImageVolumeChange change) {
        Annotations service = spec.getAnnotations();
        boolean keeps = service.getLabelsOrDefault(SkepLabel.VOLUMES.key(), MountLabels.KEEP)
                .equals(MountLabels.KEEP);
        if (keeps
                && isFromSkep(spec.build())
                && !stack(service).isEmpty()
                && (spec.hasReplicated() || spec.hasGlobal())) {
            change.added().forEach(target -> mount(spec, target));
        } else if (change.leavesData() && spec.hasReplicated()) {
            change.added().stream()
                    .filter(target -> !target.contains(","))
                    .forEach(target -> BackupMounts.add(spec.getAnnotationsBuilder(), target));
        }
    }

    /**
     * A spec that still has the labels of {@code skep stack deploy} comes from a client that has seen the mounts, as
     * with {@code --mount-rm}. That command also reads which volumes a new image declares.
     */
    private static boolean isDeliberate(ServiceSpec given, ServiceSpec current, boolean planned) {
        return isFromSkep(given)
                && (keepsVolumes(given) || (planned && !image(given.getTask()).equals(image(current.getTask()))));
    }

    private static boolean isFromSkep(ServiceSpec spec) {
        return spec.getAnnotations()
                .getLabelsOrDefault(SkepLabel.COMPOSE.key(), "")
                .equals("true");
    }

    private static void carry(ServiceSpec current, ServiceSpec.Builder spec) {
        if (keepsVolumes(current)) {
            mounted(current.getTask(), current.getAnnotations()).forEach(target -> mount(spec, target));
            keepOnEachNode(spec);
        }
        listed(current.getTask(), current.getAnnotations())
                .filter(target -> isFree(spec, target))
                .forEach(target -> BackupMounts.add(spec.getAnnotationsBuilder(), target));
    }

    /**
     * Gives a new service the volumes of a removed one with its name. Reads all data records.
     *
     * @param inspected whether the client has tried to read the image's volumes, and so decides for another image
     */
    private static void recall(ClusterState state, ServiceSpec.Builder spec, boolean inspected) {
        Annotations service = spec.getAnnotations();
        Set<String> targets = new TreeSet<>();
        for (DataRecord data : state.dataRecords().values()) {
            for (DataUse use : data.getUsesList()) {
                if (use.getService().equals(service.getName())
                        && use.getStack().equals(stack(service))
                        && use.getState() == DataUse.State.CURRENT
                        && data.getSource()
                                .equals(AnonymousVolumeNames.of(use.getService(), use.getSlot(), use.getTarget()))) {
                    keepOnEachNode(spec);
                    if (inspected
                            ? use.getImage().equals(withoutDigest(spec.getTask()))
                            : isOfImage(state, data, use)) {
                        targets.add(use.getTarget());
                    }
                }
            }
        }
        targets.stream().filter(target -> !BackupMounts.lists(service, target)).forEach(target -> mount(spec, target));
    }

    /** An old record has no image, but the volume has the label of its mount. */
    private static boolean isOfImage(ClusterState state, DataRecord data, DataUse use) {
        VolumeRecord volume = state.volumes().get(data.getSource());
        return !use.getImage().isEmpty()
                || (volume != null && volume.getLabelsMap().equals(marker(use.getStack())));
    }

    /** Returns a task's image, without its digest, if the task has such a volume at a path. Otherwise it is empty. */
    static String declaringImage(Task task, String target) {
        return targets(task.getSpec(), task.getServiceAnnotations()).contains(target)
                ? withoutDigest(task.getSpec())
                : "";
    }

    /** Names the volumes that a service has although the request for it lacked them. */
    public static List<String> warnings(ServiceSpec requested, ServiceSpec stored) {
        List<String> given = targets(requested.getTask(), requested.getAnnotations());
        return targets(stored.getTask(), stored.getAnnotations()).stream()
                .filter(target -> !given.contains(target))
                .map(target -> "service " + stored.getAnnotations().getName() + " keeps the image's volume " + target
                        + " with its data; to start without it, list the path in the label "
                        + SkepLabel.BACKUP_DISPOSABLE.key())
                .toList();
    }

    private static List<String> targets(TaskSpec task, Annotations service) {
        return Stream.concat(mounted(task, service), listed(task, service)).toList();
    }

    private static Stream<String> mounted(TaskSpec task, Annotations service) {
        return MountData.declared(task).stream()
                .filter(data -> data.isKeepable()
                        && data.mount().getVolumeOptions().getLabelsMap().equals(marker(stack(service))))
                .map(data -> MountLabels.normalized(data.target()));
    }

    private static Stream<String> listed(TaskSpec task, Annotations service) {
        return MountData.listedImageVolumes(task, service).stream().map(Mount::getTarget);
    }

    private static void mount(ServiceSpec.Builder spec, String target) {
        if (isFree(spec, target)) {
            spec.getTaskBuilder()
                    .getContainerBuilder()
                    .addMountsBuilder()
                    .setType(Mount.Type.VOLUME)
                    .setTarget(target)
                    .getVolumeOptionsBuilder()
                    .putAllLabels(marker(stack(spec.getAnnotations())));
            addKeepLabel(spec);
        }
    }

    /** A global service's anonymous volumes have no record, so only the label gives them their names again. */
    private static void keepOnEachNode(ServiceSpec.Builder spec) {
        if (spec.hasGlobal()
                && MountData.declared(spec.getTask()).stream()
                        .anyMatch(data -> data.isKeepable()
                                && VolumeKinds.label(data.mount()).isEmpty())) {
            addKeepLabel(spec);
        }
    }

    private static void addKeepLabel(ServiceSpec.Builder spec) {
        if (!spec.getAnnotations().containsLabels(SkepLabel.VOLUMES.key())) {
            spec.getAnnotationsBuilder().putLabels(SkepLabel.VOLUMES.key(), MountLabels.KEEP);
        }
    }

    private static boolean isFree(ServiceSpec.Builder spec, String target) {
        return Stream.concat(
                        MountData.declared(spec.getTask()).stream().map(MountData::target),
                        MountLabels.entries(spec.getAnnotations().getLabelsMap(), SkepLabel.BACKUP_DISPOSABLE.key())
                                .stream()
                                .map(String::strip))
                .map(MountLabels::normalized)
                .noneMatch(target::equals);
    }

    private static boolean keepsVolumes(ServiceSpec spec) {
        return MountLabels.keepsVolumes(spec.getAnnotations().getLabelsMap());
    }

    private static Map<String, String> marker(String stack) {
        return Map.of(StackLabels.NAMESPACE, stack);
    }

    private static String stack(Annotations service) {
        return service.getLabelsOrDefault(StackLabels.NAMESPACE, "");
    }

    private static String image(TaskSpec task) {
        return task.getContainer().getImage();
    }

    private static String withoutDigest(TaskSpec task) {
        return image(task).split("@", 2)[0];
    }
}
