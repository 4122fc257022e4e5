/** The task state machine and the local task store. */
@NullMarked
package io.skep.agent.task;

import org.jspecify.annotations.NullMarked;
