package io.skep.control.deployment.update;

import io.skep.common.label.SkepLabel;
import io.skep.common.volume.AnonymousVolumeNames;
import io.skep.control.data.mount.BackupMounts;
import io.skep.control.data.mount.ManagedBinds;
import io.skep.control.data.mount.MountData;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.AnonymousVolume;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackUpdate;
import io.skep.wire.StartStackUpdate;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the anonymous volumes of running tasks, such as those that an image declares, before a safe update stops the
 * tasks. It lists them in the label {@link SkepLabel#BACKUP_MOUNTS}, which restarts nothing and makes them pinned
 * volumes. In the same way, it labels the binds that the update adds to {@link SkepLabel#DATA_MOUNTS}.
 */
final class ImageVolumeKeeper {
    /** The update goes on if a node does not report the rename. */
    private static final Duration RENAME_MAX = Duration.ofSeconds(10);

    private ImageVolumeKeeper() {}

    /** Returns whether the label can list a path for a spec. */
    static boolean canKeep(ServiceSpec spec, String target) {
        return spec.hasReplicated()
                && target.startsWith("/")
                && !target.contains(",")
                && !target.contains("{{")
                && MountData.declared(spec.getTask()).stream()
                        .filter(data -> data.isAt(target))
                        .allMatch(MountData::isKeepable);
    }

    /**
     * Lists the volumes in the specs that an update requests, and returns the present specs that have to list them too.
     *
     * @param anonymous the paths of the volumes that are not kept yet, by the name of their service
     */
    static List<ServiceSpec> label(
            List<Service> services, Map<String, Set<String>> anonymous, StackUpdate.Builder update) {
        StartStackUpdate.Builder request = update.getRequestBuilder();
        for (int i = 0; i < request.getServicesCount(); i++) {
            request.setServices(i, keeping(request.getServices(i), anonymous, false));
        }
        return services.stream()
                .map(Service::getSpec)
                .flatMap(spec -> Stream.of(keeping(spec, anonymous, true)).filter(labelled -> !labelled.equals(spec)))
                .toList();
    }

    private static ServiceSpec keeping(ServiceSpec spec, Map<String, Set<String>> anonymous, boolean isPresent) {
        ServiceSpec.Builder labelled = spec.toBuilder();
        for (String target : anonymous.getOrDefault(spec.getAnnotations().getName(), Set.of())) {
            if (canKeep(spec, target)) {
                BackupMounts.add(labelled.getAnnotationsBuilder(), target);
            } else if (isPresent && !ManagedBinds.lists(spec.getAnnotations(), target)) {
                labelled.getAnnotationsBuilder()
                        .putLabels(SkepLabel.DATA_MOUNTS.key(), ManagedBinds.with(labelled.getAnnotations(), target));
            }
        }
        return labelled.build();
    }

    /** Returns the volume that a node has yet to rename, completing "waiting for", or null. */
    static @Nullable String awaited(
            ClusterState state, List<Service> services, Map<String, Set<String>> unkept, Instant now) {
        for (Service service : services) {
            String name = DisplayFormat.serviceName(service);
            if (unkept.containsKey(name)) {
                return "the anonymous volumes of service " + name + " to be pinned";
            }
            for (Task task : state.tasksOfService(service.getId())) {
                for (AnonymousVolume anonymous : task.getStatus().getContainer().getAnonymousVolumesList()) {
                    VolumeRecord volume =
                            state.volumes().get(AnonymousVolumeNames.of(name, task.getSlot(), anonymous.getTarget()));
                    if (TaskStates.isServing(task)
                            && volume != null
                            && now.isBefore(ProtoTimes.instant(volume.getMeta().getCreatedAt())
                                    .plus(RENAME_MAX))) {
                        return "a node to keep the volume at " + anonymous.getTarget() + " of service " + name;
                    }
                }
            }
        }
        return null;
    }
}
