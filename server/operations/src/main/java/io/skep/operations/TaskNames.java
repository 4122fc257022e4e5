package io.skep.operations;

import io.skep.wire.Task;

/** Formats task names, which are also the names of their containers. */
public final class TaskNames {
    private TaskNames() {}

    /** Returns {@code service.slot.id}, for a task of a global service {@code service.node.id}. */
    public static String of(Task task, String serviceName) {
        if (!task.getAnnotations().getName().isEmpty()) {
            return task.getAnnotations().getName();
        }
        String middle = task.getSlot() == 0 ? task.getNodeId() : Long.toUnsignedString(task.getSlot());
        return serviceName + "." + middle + "." + task.getId();
    }
}
