package io.skep.control.data.move;

import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.Task;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Asks the scheduler's filters and rules whether a node could run the tasks of a move. */
public interface MoveTargetCheck {
    /** Returns why a node could not run all of these tasks in addition to its own, or null if it could. */
    @Nullable
    String rejection(ClusterState state, List<Task> tasks, Node node);

    /** Returns what these tasks would give up on a node that can run them. */
    List<String> drawbacks(ClusterState state, List<Task> tasks, Node node);
}
