package io.skep.control.data.mount;

import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.util.Set;
import java.util.TreeSet;

/** Lists the slots whose volumes belong to a service, also if it has no tasks. */
public final class ServiceSlots {
    private ServiceSlots() {}

    /** Returns the slots of a service's tasks, and those that a stopped service will fill, in ascending order. */
    public static Set<Long> of(ClusterState state, Service service) {
        Set<Long> slots = new TreeSet<>();
        for (Task task : state.tasksOfService(service.getId())) {
            if (task.getDesiredState() != TaskState.REMOVE) {
                slots.add(task.getSlot());
            }
        }
        for (long slot = 1;
                service.getStopped()
                        && slots.size() < service.getSpec().getReplicated().getReplicas();
                slot++) {
            slots.add(slot);
        }
        return slots;
    }

    /** Like {@link #of}, but a service that is scaled to zero has its first slot, and those that have left volumes. */
    public static Set<Long> withData(ClusterState state, Service service) {
        Set<Long> slots = of(state, service);
        if (slots.isEmpty() && !TaskStates.isGlobal(service)) {
            // The bound is for a template that gives many slots one name.
            for (long slot = 1;
                    slot == 1 || (slot <= state.volumes().size() + 1 && hasVolume(state, service, slot));
                    slot++) {
                slots.add(slot);
            }
        }
        return slots;
    }

    private static boolean hasVolume(ClusterState state, Service service, long slot) {
        return NamedMount.of(service, slot).stream()
                .anyMatch(mount -> mount.perSlot() && state.volumes().get(mount.name()) != null);
    }
}
