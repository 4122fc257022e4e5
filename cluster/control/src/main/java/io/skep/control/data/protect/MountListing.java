package io.skep.control.data.protect;

import io.skep.common.volume.MountLabels;
import io.skep.control.data.activity.Activities;
import io.skep.control.data.mount.BackupMounts;
import io.skep.control.data.mount.MountData;
import io.skep.control.data.mount.ProtectedMounts;
import io.skep.control.model.TaskAnnotations;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Service;
import io.skep.wire.VolumeRecord;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/** Keeps the {@link ProtectedMounts} of all services up to date. */
final class MountListing {
    private MountListing() {}

    static void update(Transaction transaction) {
        ClusterState state = transaction.state();
        Map<String, List<MountNeed>> copied = ProtectionScope.all(state).stream()
                .flatMap(scope -> scope.mounts().stream())
                .filter(mount -> mount.need() == MountNeed.Need.COPY
                        && !mount.data().target().contains(","))
                .collect(Collectors.groupingBy(mount -> mount.service().getId()));
        for (Service service : state.services().values()) {
            Set<String> entries = new TreeSet<>();
            service.getProtectedMountsList().stream()
                    .filter(entry -> stays(state, service, entry))
                    .forEach(entries::add);
            for (MountNeed mount : copied.getOrDefault(service.getId(), List.of())) {
                String target = MountLabels.normalized(mount.data().target());
                if (!(mount.data() instanceof MountData.Anonymous)) {
                    entries.add(target);
                } else if (service.getSpec().hasReplicated() && !mount.data().outlivesTask(service.getSpec())) {
                    entries.add(TaskAnnotations.ANONYMOUS + target);
                }
            }
            if (!List.copyOf(entries).equals(service.getProtectedMountsList())) {
                transaction.put(
                        Kind.SERVICE,
                        service.toBuilder()
                                .clearProtectedMounts()
                                .addAllProtectedMounts(entries)
                                .build());
            }
        }
    }

    /**
     * Returns whether an entry outlasts the protection. Without it, the next task would get a new anonymous volume, or
     * could return to the old files of a path that has changed its node.
     */
    private static boolean stays(ClusterState state, Service service, String entry) {
        if (entry.startsWith(TaskAnnotations.ANONYMOUS)) {
            MountData data = MountData.at(service.getSpec(), entry.substring(TaskAnnotations.ANONYMOUS.length()));
            return data.isKeepable() && !data.isDisposable(service.getSpec().getAnnotations());
        }
        VolumeRecord volume = MountData.at(service.getSpec(), entry) instanceof MountData.HostPath host
                ? state.volumes().get(BackupMounts.bindName(DisplayFormat.serviceName(service), host.source()))
                : null;
        return volume != null
                && (volume.getGeneration() > 1
                        || volume.hasPeriodicWish()
                        || volume.hasPeriodic()
                        || Activities.needRecord(state, volume.getName()));
    }
}
