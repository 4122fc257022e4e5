package io.skep.control.data.replica;

import io.skep.control.data.mount.MountData;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.Replicas;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.CompleteCopy;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * The images that a stack ran when its periodic copy was made. A newer image may have migrated the data since, and must
 * not find it unmigrated, so a failover returns to them. Where that is in doubt, the services stay as they are.
 */
final class CopyImages {
    private static final int SERVICES_MAX = 100;

    private CopyImages() {}

    /** Records the present images in a copy. */
    static void record(ClusterState state, VolumeRecord volume, CompleteCopy.Builder copy) {
        List<Service> services =
                volume.getStack().isEmpty() ? List.of() : StackUpdates.services(state, volume.getStack());
        copy.clearImages().setImagesPass(copy.getPass());
        if (services.size() <= SERVICES_MAX) {
            services.forEach(service -> copy.putImages(DisplayFormat.serviceName(service), image(service)));
        }
    }

    /** Returns the images to return to, by service name, when these volumes fail over together. */
    static SortedMap<String, String> due(ClusterState state, List<VolumeRecord> group, VolumeRecord volume) {
        SortedMap<String, String> due = new TreeMap<>();
        CompleteCopy copy = PeriodicCopies.copy(volume);
        if (copy.getImagesPass() != copy.getPass()
                || !hasOnlyOlderData(state, group, volume.getStack())
                || hasJustRolledBack(state, volume)) {
            return due;
        }
        copy.getImagesMap().forEach((name, image) -> {
            Service service = state.services().byName(name);
            if (service != null
                    && StackUpdates.stackOf(service).equals(volume.getStack())
                    && !image(service).equals(image)
                    && !service.getUpdateStatus().getState().name().startsWith("ROLLBACK")) {
                due.put(name, image);
            }
        });
        return due;
    }

    /** No older image may start on data that has every write of a newer one: in a replica, or on another node. */
    private static boolean hasOnlyOlderData(ClusterState state, List<VolumeRecord> group, String stack) {
        Set<String> copied = group.stream()
                .filter(volume -> !Replicas.isReplicated(volume))
                .map(VolumeRecord::getName)
                .collect(Collectors.toSet());
        return StackUpdates.services(state, stack).stream()
                .allMatch(service -> MountData.of(state, service).stream()
                        .filter(data -> data.isWritableData()
                                && !data.isDisposable(service.getSpec().getAnnotations()))
                        .allMatch(data -> isIn(state, service, data, copied)));
    }

    private static boolean isIn(ClusterState state, Service service, MountData data, Set<String> volumes) {
        List<String> names = NamedMount.ofAllSlots(state, service).stream()
                .filter(mount -> mount.mount().equals(data.mount()))
                .map(NamedMount::name)
                .toList();
        return names.isEmpty() ? !data.outlivesTask(service.getSpec()) : volumes.containsAll(names);
    }

    /** The owner has left the copy's images on purpose. A safe update that is under way restores the specs itself. */
    private static boolean hasJustRolledBack(ClusterState state, VolumeRecord volume) {
        Instant copied = ProtoTimes.instant(volume.getPeriodic().getCopy().getAsOf());
        return StackUpdates.history(state, volume.getStack()).stream()
                .anyMatch(update -> update.hasFinishedAt()
                        ? ProtoTimes.instant(update.getFinishedAt()).isAfter(copied)
                                && (!update.getUndoes().isEmpty() || update.getPhase() == StackUpdate.Phase.ROLLED_BACK)
                        : !update.getRequest().getPlain() || !update.getUndoes().isEmpty());
    }

    private static String image(Service service) {
        return service.getSpec().getTask().getContainer().getImage();
    }
}
