package io.skep.task;

import io.skep.engine.container.Containers;
import java.util.function.Supplier;

/** The parts of a node that the checks of its running tasks use. */
record ObserverContext(Containers containers, TaskNetworks networks, BackupPauses pauses, Supplier<TaskNode> node) {}
