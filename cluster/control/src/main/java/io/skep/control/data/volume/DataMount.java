package io.skep.control.data.volume;

import io.skep.common.label.StackLabels;
import io.skep.common.volume.MountLabels;
import io.skep.control.data.DataRecords;
import io.skep.control.data.mount.MountData;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.data.mount.ProtectedMounts;
import io.skep.control.model.Nodes;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.wire.DataUse;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import java.util.ArrayList;
import java.util.List;

/**
 * The entry that a stack's {@link DataRecords} get for a mount: a writable local volume that outlives the task, or a
 * host path that {@link MountData.HostPath#isRemembered is remembered}.
 *
 * @param source the name of the volume, or the normalized host path
 * @param slot 0 unless each slot has its own volume
 * @param perNode whether several tasks write to it, so that each node has its own data unless it is pinned
 * @param disposable see {@link MountData#isDisposable}
 */
public record DataMount(
        String stack,
        String service,
        String target,
        long slot,
        String source,
        String subpath,
        boolean perNode,
        boolean disposable) {

    /** Identifies a mount, whatever its source. */
    public record Key(String stack, String service, String target, long slot) {
        public static Key of(DataUse use) {
            return new Key(use.getStack(), use.getService(), use.getTarget(), use.getSlot());
        }
    }

    public Key key() {
        return new Key(stack, service, target, slot);
    }

    /** Returns whether a use is of this mount, whatever its source. */
    public boolean isSameAs(DataUse use) {
        return Key.of(use).equals(key());
    }

    /** A cheap pre-check, which returns false for most tasks without data. */
    public static boolean mayHaveAny(Task task) {
        return NamedMount.mayHaveAny(task) && task.getServiceAnnotations().containsLabels(StackLabels.NAMESPACE);
    }

    /** Returns the mounts of a task. */
    public static List<DataMount> of(ClusterState state, Task task) {
        Service service = state.services().get(task.getServiceId());
        return of(task, service == null ? ServiceSpec.getDefaultInstance() : service.getSpec());
    }

    /** Returns the mounts of a task, whose service has the mode of this spec. */
    public static List<DataMount> of(Task task, ServiceSpec mode) {
        return of(task, mode, false);
    }

    /** Returns the mounts that a service's current spec gives a slot, including all anonymous volumes. */
    public static List<DataMount> of(Service service, long slot) {
        return of(
                Task.newBuilder()
                        .setSpec(service.getSpec().getTask())
                        .setServiceId(service.getId())
                        .setServiceAnnotations(ProtectedMounts.annotations(service))
                        .setSlot(TaskStates.isGlobal(service) ? 0 : Math.max(slot, 1))
                        .build(),
                service.getSpec(),
                true);
    }

    private static List<DataMount> of(Task task, ServiceSpec mode, boolean withUnclaimed) {
        if (!mayHaveAny(task)) {
            return List.of();
        }
        List<DataMount> found = new ArrayList<>();
        // Only the assignment has the names of a global service's anonymous volumes.
        for (NamedMount mount : NamedMount.of(task.getSlot() == 0 ? AnonymousVolumes.named(task) : task)) {
            if (mount.isWriter()
                    && !mount.isBind()
                    && !mount.isEphemeral()
                    && (!mount.isAnonymous() || withUnclaimed || VolumeRecords.claim(task, mount.name()) != null)) {
                found.add(of(task, mode, mount));
            }
        }
        for (MountData data : MountData.declared(task.getSpec())) {
            if (data instanceof MountData.HostPath host && host.isRemembered()) {
                found.add(of(task, mode, new NamedMount(host.path(), false, host.mount())));
            }
        }
        return found;
    }

    private static DataMount of(Task task, ServiceSpec mode, NamedMount mount) {
        return new DataMount(
                task.getServiceAnnotations().getLabelsOrDefault(StackLabels.NAMESPACE, ""),
                task.getServiceAnnotations().getName(),
                MountLabels.normalized(mount.mount().getTarget()),
                mount.perSlot() ? task.getSlot() : 0,
                mount.name(),
                mount.mount().getVolumeOptions().getSubpath(),
                mount.hasSeveralWriters(mode),
                MountData.of(mount.mount())
                        .isDisposable(mode.hasAnnotations() ? mode.getAnnotations() : task.getServiceAnnotations()));
    }

    /** Returns the use of this mount by a task that has started. */
    public DataUse.Builder use(ClusterState state, Task task) {
        boolean pinned = task.getVolumeClaimsList().stream()
                .anyMatch(claim ->
                        claim.getName().equals(source) || claim.getHostPath().equals(source));
        return DataUse.newBuilder()
                .setStack(stack)
                .setService(service)
                .setTarget(target)
                .setSlot(slot)
                .setNodeId(task.getNodeId())
                .setNodeName(Nodes.name(state, task.getNodeId()))
                .setServiceId(task.getServiceId())
                .setPerNode(perNode && !pinned)
                .setPinned(pinned)
                .setSubpath(subpath)
                .setProjectDirectory(MountLabels.projectDirectory(
                        task.getServiceAnnotations().getLabelsMap(), target))
                .setImage(KeptImageVolumes.declaringImage(task, target));
    }
}
