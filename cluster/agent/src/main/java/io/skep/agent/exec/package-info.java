/**
 * The interfaces between the agent and the engine that runs task containers.
 *
 * <p>Start with {@link TaskExecutor} and {@link TaskController}.
 */
@NullMarked
package io.skep.agent.exec;

import org.jspecify.annotations.NullMarked;
