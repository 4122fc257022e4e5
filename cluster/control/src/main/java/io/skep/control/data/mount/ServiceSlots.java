package io.skep.control.data.mount;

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
}
