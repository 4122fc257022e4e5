package io.skep.control.service.orchestrator;

import io.skep.control.model.TaskStates;
import io.skep.wire.Service;
import io.skep.wire.Task;

/**
 * Identifies one instance of a service, which successive tasks occupy: a slot number, or a node for global services.
 *
 * @param serviceId the service
 * @param slot the number; 0 for global services
 * @param nodeId the node; empty for replicated services, whose tasks may move
 */
public record SlotKey(String serviceId, long slot, String nodeId) {
    public static SlotKey of(Service service, Task task) {
        return TaskStates.isGlobal(service)
                ? new SlotKey(service.getId(), 0, task.getNodeId())
                : new SlotKey(service.getId(), task.getSlot(), "");
    }
}
