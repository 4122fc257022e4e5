package io.skep.task.observer;

import io.skep.engine.container.Containers;
import io.skep.task.container.TaskNode;
import io.skep.task.data.worker.BackupPauses;
import io.skep.task.network.TaskNetworks;
import java.util.function.Supplier;

/** The parts of a node that the checks of its running tasks use. */
public record ObserverContext(
        Containers containers, TaskNetworks networks, BackupPauses pauses, Supplier<TaskNode> node) {}
