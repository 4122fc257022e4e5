/**
 * The task state machine and the local task store.
 *
 * <p>Start with {@link TaskManager} and {@link TaskStore}.
 */
@NullMarked
package io.skep.agent.task;

import org.jspecify.annotations.NullMarked;
