/**
 * Runs swarm tasks as containers on this node.
 *
 * <p>{@link EngineExecutor} and {@link EngineController} implement {@code agent.exec} on the engine.
 * {@link StandbyChecker} finds out whether this node could take over the tasks of another.
 */
@NullMarked
package io.skep.task;

import org.jspecify.annotations.NullMarked;
