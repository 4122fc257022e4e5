package io.skep.simulation;

import io.skep.agent.TaskRunner;
import java.util.Collection;

/** What runs the tasks of a simulated node during one life of its daemon, with what the rules ask of it. */
interface NodeTasks extends TaskRunner {
    /** Returns the ids of the tasks of which anything is on the node. */
    Collection<String> tasks();

    /** Returns the ids of the secrets and configs that the node has. */
    Collection<String> dependencies();

    /** The daemon ended without warning. */
    void crash();
}
